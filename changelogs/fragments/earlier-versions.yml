---
minor_changes:
  - Former names of variables, roles, commands and errors work again, or are told with what took their place
    (``docs/reference/earlier-versions.md``). A renamed variable that an inventory still has takes effect again at the next converge.
  - Listeners can read events as dictionaries.
bugfixes:
  - A file of a later Trivet is called so and is kept. One damaged journal or release hides no other one.
  - Copies of journals in the former folder ``rotations`` are found, and a lab that names no Debian has Debian 12.
  - An inventory that is too large or too deep is refused before Ansible reads it, and ``variable set`` writes no such file.
  - A key or an archive in the folder of an inventory is no mistake.
