---
bugfixes:
  - variable set - ``--sensitive`` works before the first converge. In Python, a second change through the same object is no longer refused.
