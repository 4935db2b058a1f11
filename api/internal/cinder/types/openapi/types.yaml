tag: types
paths:
  /v3/types:
    get:
      summary: List volume types
      query: [is_public, extra_specs, limit, marker, offset, sort, sort_key, sort_dir, consistency, filters]
      answers: {200: {record: {volume_types: [volume_type_detail], volume_type_links?: links}}}
    post:
      summary: Create a volume type
      body:
        record:
          volume_type:
            record:
              name: short_name
              description?: short_text
              extra_specs?: {type: [object, "null"], additionalProperties: short_text}
              os-volume-type-access:is_public?: {type: [boolean, string, "null"]}
      answers: {200: {record: {volume_type: volume_type}}}
  /v3/types/{id}:
    get:
      summary: Show a volume type
      description: "`default` is the type that the project's volumes get if they name none."
      query: [consistency]
      answers: {200: {record: {volume_type: volume_type_detail}}}
    put:
      summary: Change a volume type
      body: type_update
      answers: {200: {record: {volume_type: volume_type}}}
    delete:
      summary: Delete a volume type
      answers: {202: }
  /v3/types/{id}/extra_specs:
    get:
      summary: Show a volume type's extra specs
      query: [consistency]
      answers: {200: {record: {extra_specs: specs}}}
    post:
      summary: Add to a volume type's extra specs
      body: extra_specs
      answers: {200: {record: {extra_specs: specs}}}
  /v3/types/{id}/extra_specs/{key}:
    get:
      summary: Show one extra spec
      query: [consistency]
      answers: {200: spec}
    put:
      summary: Set one extra spec
      body: extra_spec
      answers: {200: spec}
    delete:
      summary: Delete one extra spec
      answers: {202: }
  /v3/types/{id}/os-volume-type-access:
    get:
      summary: List the projects that may use a private volume type
      query: [consistency]
      answers: {200: {record: {volume_type_access: [project_and_type]}}}
  /v3/types/{id}/action:
    post:
      summary: Give a project access to a private volume type, or take it away
      body: [type_access_add, type_access_remove]
      answers: {202: }
  /v3/default-types:
    get:
      summary: List the default types of projects
      query: [consistency]
      answers: {200: {record: {default_types: [project_and_type]}}}
  /v3/default-types/{project}:
    get:
      summary: Show a project's default type
      query: [consistency]
      answers: {200: {record: {default_type: project_and_type}}}
    put:
      summary: Set a project's default type
      body: default_type_set
      answers: {200: {record: {default_type: project_and_type}}}
    delete:
      summary: Unset a project's default type
      answers: {204: }
components:
  schemas:
    project_and_type: {record: {project_id: text, volume_type_id: uuid}}
    spec: {type: object, minProperties: 1, maxProperties: 1, additionalProperties: nullable_text}
    volume_type:
      record:
        id: uuid
        name: text
        is_public: boolean
        description: nullable_text
        extra_specs?: {is: specs, description: "Other users see only the specs that concern them."}
        os-volume-type-access:is_public?: {is: boolean, description: Missing in the answer for `default`.}
    volume_type_detail:
      extends: volume_type
      record: {"qos_specs_id?": {is: nullable_text, description: Only administrators see it.}}
