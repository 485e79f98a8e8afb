name: Bug report
description: Report a problem with kluster
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >
        Check [Troubleshooting](https://github.com/kluster-project/kluster/blob/main/docs/troubleshooting.md) first.
        Report vulnerabilities [privately](https://github.com/kluster-project/kluster/blob/main/SECURITY.md).
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: How to reproduce it
      description: The commands, their output with `-v`, and your configuration file
      render: console
    validations:
      required: true
  - type: textarea
    id: environment
    attributes:
      label: Environment
      description: The output of `kluster version` and `kluster doctor`
      render: console
    validations:
      required: true
  - type: textarea
    id: logs
    attributes:
      label: Logs
      description: >
        If a cluster exists, attach an archive of what `kluster export logs` writes. kluster removes the values
        of Secrets, but check the files for other private data.
