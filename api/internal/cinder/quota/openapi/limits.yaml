tag: limits
paths:
  /v3/limits:
    get:
      summary: Show the quotas and usage of the project
      query: [project_id, tenant_id, consistency]
      answers:
        200:
          record:
            limits:
              record:
                rate: {type: array, maxItems: 0}
                absolute:
                  record:
                    maxTotalVolumes: quota
                    maxTotalSnapshots: quota
                    maxTotalVolumeGigabytes: quota
                    maxTotalBackups: quota
                    maxTotalBackupGigabytes: quota
                    totalVolumesUsed?: number
                    totalSnapshotsUsed?: number
                    totalGigabytesUsed?: number
                    totalBackupsUsed?: number
                    totalBackupGigabytesUsed?: number
  /v3/os-quota-sets/{project}:
    get:
      summary: Show a project's quotas
      query: [usage, consistency]
      answers: {200: {record: {quota_set: {anyOf: [quota_set, quota_usage]}}}}
    put:
      summary: Set a project's quotas
      body: quota_update
      answers: {200: {record: {quota_set: quota_set}}}
    delete:
      summary: Reset a project's quotas to the defaults
      answers: {200: }
  /v3/os-quota-sets/{project}/defaults:
    get:
      summary: Show the default quotas
      query: [consistency]
      answers: {200: {record: {quota_set: quota_set}}}
  /v3/os-quota-class-sets/{class}:
    get:
      summary: Show the quotas of a class
      description: Every class shows the default quotas, which apply to projects without their own.
      query: [consistency]
      answers: {200: {record: {quota_class_set: quota_set}}}
    put:
      summary: Set the default quotas
      description: The only class is `default`.
      body: quota_class_update
      answers: {200: {record: {quota_class_set: quota_set}}}
components:
  schemas:
    quota: {type: integer, description: -1 means unlimited., minimum: -1}
    quota_set:
      type: object
      properties: {id: text, volumes: quota, gigabytes: quota, snapshots: quota, per_volume_gigabytes: quota, backups: quota, backup_gigabytes: quota, groups: quota}
      required: [volumes, gigabytes, snapshots, per_volume_gigabytes, backups, backup_gigabytes, groups]
      patternProperties: {"^(volumes|gigabytes|snapshots)_": quota}
      additionalProperties: false
    quota_usage:
      type: object
      properties: {id: text, volumes: used, gigabytes: used, snapshots: used, per_volume_gigabytes: used, backups: used, backup_gigabytes: used, groups: used}
      required: [id, volumes, gigabytes, snapshots, per_volume_gigabytes, backups, backup_gigabytes, groups]
      patternProperties: {"^(volumes|gigabytes|snapshots)_": used}
      additionalProperties: false
    used: {record: {limit: quota, in_use: number, reserved: number}}
