tag: deployment
paths:
  /v1/default-type:
    get:
      summary: Show the type of volumes that are created without one
      description: A project's own default type takes precedence.
      query: [consistency]
      answers: {200: default_type}
    put:
      summary: Choose the type of volumes that are created without one
      description: Give either `volume_type`, as an ID or a name, or `replicated`. That makes a replicated copy of the present default type the default, unless it is replicated already. Existing volumes keep their type.
      body: default_type_choice
      answers: {204: }
