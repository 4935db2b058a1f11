tag: messages
paths:
  /v3/messages:
    get:
      summary: List messages about failed operations
      description: Before 3.5, a list has neither pages nor filters.
      query: [limit, marker, offset, sort, sort_key, sort_dir, all_tenants, consistency, filters]
      answers: {200: {record: {messages: [message], messages_links?: links}}}
  /v3/messages/{id}:
    get:
      summary: Show a message
      query: [consistency]
      answers: {200: {record: {message: message}}}
    delete:
      summary: Delete a message
      answers: {204: }
components:
  schemas:
    message:
      description: >-
        Says that an operation on a volume or snapshot failed. The message is there until an operation of that kind succeeds, an administrator
        sets the status, or the message or its volume is deleted. Operations that failed under log format 1 have no message.
        A warning says that the type of a group demands consistent replication, which its driver cannot deliver.
      record:
        id: uuid
        event_id: {is: text, description: "Cinder's number for the event. A failure that Cinder lacks ends in `FAILED`."}
        user_message: text
        message_level: {type: string, enum: [ERROR, WARNING]}
        resource_type: {type: string, enum: [VOLUME, VOLUME_SNAPSHOT, GROUP, INSTANCE]}
        resource_uuid: uuid
        created_at: nullable_stamp
        guaranteed_until: {is: nullable_stamp, description: "30 days after `created_at` for a message about lost writes, and the end of retention for one about a deleted volume. Otherwise equal to `created_at`, because the message ends with its problem."}
        request_id: {is: nullable_text, description: Always empty.}
        links: links
