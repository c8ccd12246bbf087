name: Question
description: You want to do something, and the documentation does not say how.
labels: [question]
body:
  - type: textarea
    id: goal
    attributes:
      label: What do you want to do?
      description: Sizes help, such as the number of services and of records a second. Leave out tokens and real data.
    validations:
      required: true
  - type: textarea
    id: tried
    attributes:
      label: What have you tried, and where did you look?
      description: That tells us which page should have had the answer.
  - type: input
    id: version
    attributes:
      label: Version
      description: The output of `outrigger --version`.
