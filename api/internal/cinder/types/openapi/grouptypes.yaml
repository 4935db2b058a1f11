tag: groups
paths:
  /v3/group_types:
    get:
      summary: List group types
      query: [is_public, limit, marker, offset, sort, sort_key, sort_dir, consistency, others]
      answers: {200: {record: {group_types: [group_type], group_type_links?: links}}}
    post:
      summary: Create a group type
      body: group_type_create
      answers: {202: {record: {group_type: group_type}}}
  /v3/group_types/{id}:
    get:
      summary: Show a group type
      description: A deployment has no default group type.
      query: [consistency]
      answers: {200: {record: {group_type: group_type}}}
    put:
      summary: Change a group type
      body: group_type_update
      answers: {200: {record: {group_type: group_type}}}
    delete:
      summary: Delete a group type
      answers: {202: }
  /v3/group_types/{id}/group_specs:
    get:
      summary: Show a group type's specs
      query: [consistency]
      answers: {200: {record: {group_specs: specs}}}
    post:
      summary: Add to a group type's specs
      body: group_specs
      answers: {202: {record: {group_specs: specs}}}
  /v3/group_types/{id}/group_specs/{key}:
    get:
      summary: Show one spec of a group type
      query: [consistency]
      answers: {200: spec}
    put:
      summary: Set one spec of a group type
      body: group_spec
      answers: {200: spec}
    delete:
      summary: Delete one spec of a group type
      answers: {202: }
components:
  schemas:
    group_type:
      record:
        id: uuid
        name: text
        is_public: boolean
        description: nullable_text
        group_specs?: {is: specs, description: Visible only to administrators.}
