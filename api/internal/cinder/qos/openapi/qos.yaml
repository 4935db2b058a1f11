tag: types
paths:
  /v3/qos-specs:
    get:
      summary: List QoS specs
      query: [limit, marker, offset, sort, sort_key, sort_dir, consistency, filters]
      answers: {200: {record: {qos_specs: [qos], qos_specs_links?: links}}}
    post:
      summary: Create QoS specs
      description: Each field but `name` and `consumer` is a spec.
      body: qos_create
      answers: {200: {record: {qos_specs: qos, links: links}}}
  /v3/qos-specs/{id}:
    get:
      summary: Show QoS specs
      query: [consistency]
      answers: {200: {record: {qos_specs: qos, links: links}}}
    put:
      summary: Set keys or the consumer of QoS specs
      body: qos_set
      answers: {200: {record: {qos_specs: specs}}}
    delete:
      summary: Delete QoS specs
      query: [qos_force]
      answers: {202: }
  /v3/qos-specs/{id}/delete_keys:
    put:
      summary: Delete keys of QoS specs
      body: qos_unset
      answers: {202: }
  /v3/qos-specs/{id}/associations:
    get:
      summary: List the volume types that have QoS specs
      query: [consistency]
      answers: {200: {record: {qos_associations: [{record: {association_type: {const: volume_type}, id: uuid, name: text}}]}}}
  /v3/qos-specs/{id}/associate:
    get:
      summary: Give QoS specs to a volume type
      query: [vol_type_id]
      answers: {202: }
  /v3/qos-specs/{id}/disassociate:
    get:
      summary: Take QoS specs from a volume type
      query: [vol_type_id]
      answers: {202: }
  /v3/qos-specs/{id}/disassociate_all:
    get:
      summary: Take QoS specs from all volume types
      answers: {202: }
components:
  parameters:
    vol_type_id: {in: query, name: vol_type_id, required: true, schema: {type: string}}
    qos_force: {in: query, name: force, description: Delete them although volume types have them., schema: {is: flag}}
  schemas:
    qos:
      record:
        id: uuid
        name: text
        consumer: {type: string, enum: [front-end, back-end, both], description: "Who enforces the limits: the hypervisor, the storage, or both."}
        specs: specs
