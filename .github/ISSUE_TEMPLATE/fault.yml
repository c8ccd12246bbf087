name: Fault
description: Outrigger does something wrong, or does not do what its documentation says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: Issues are public. Leave out tokens and real data, and report a vulnerability in private, as SECURITY.md says.
  - type: textarea
    id: steps
    attributes:
      label: What did you do?
      description: The commands, query or request, and the client or SDK with its version.
    validations:
      required: true
  - type: textarea
    id: result
    attributes:
      label: What happened, and what did you expect?
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Version and system
      description: The output of `outrigger --version`, your Linux, and how you installed it (archive, package, image or source).
    validations:
      required: true
  - type: textarea
    id: details
    attributes:
      label: Log and configuration
      description: The lines of Outrigger's own log around that time, the output of `outrigger doctor`, and your configuration without secrets.
      render: text
