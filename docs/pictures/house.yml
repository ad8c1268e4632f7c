# Drawn to house.svg by bin/docs. The boxes are in the order of the layers of pyproject.toml (tested).
title: "The packages of src/trivet, each above those that it imports"
size: [780, 766]
boxes:
  - {id: controller, at: [12, 12], size: [756, 636], look: frame, text: ["On the controller and the grid machine"]}
  - {id: cli, at: [24, 44], size: [732, 42], text: ["cli", "the command trivet"]}
  - {id: console, at: [24, 94], size: [732, 42], text: ["console", "pages and REST, without rights"]}
  - {id: console_backend, at: [24, 144], size: [732, 42], text: ["console_backend", "authorization, plans, activities"]}
  - {id: api, at: [24, 194], size: [732, 42], text: ["api", "the public Python API"]}
  - {id: operations, at: [24, 244], size: [732, 42], text: ["operations", "one module per use case"]}
  - {id: push, at: [24, 294], size: [732, 42], text: ["push", "takes a git push on the grid machine"]}
  - {id: branches, at: [24, 344], size: [236, 42], text: ["branches", "a branch is an environment"]}
  - {id: chaos, at: [270, 344], size: [236, 42], text: ["chaos", "chaos tests"]}
  - {id: metrics, at: [516, 344], size: [240, 42], text: ["metrics", "how fast, and why"]}
  - {id: changes, at: [24, 394], size: [732, 42], text: ["changes", "grow, load, sync, backup, scaling, deploy, rollout, run, report"]}
  - {id: machines, at: [24, 444], size: [482, 42], text: ["machines", "providers, doctor, app_access, lab, remote, ansible, scratch"]}
  - {id: probe, at: [516, 444], size: [240, 42], text: ["probe", "the load, and what it saw"]}
  - {id: release, at: [24, 494], size: [732, 42], text: ["release", "build, runtime, project"]}
  - {id: containers, at: [24, 544], size: [732, 42], text: ["containers", "Incus on this machine"]}
  - {id: model, at: [24, 594], size: [732, 42], text: ["model", "environments, nodes, sizes"]}
  - {id: shipped, at: [12, 666], size: [756, 88], look: frame, text: ["On every node, too"]}
  - {id: node, at: [24, 698], size: [732, 42], look: accent, text: ["node", "agent, status, magento, services, common, health, specs"]}
arrows: []
