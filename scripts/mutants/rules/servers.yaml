- name: evacuated-twice
  guarantee: G18
  rule: no evacuation is sent while an earlier one may still arrive
  new: 'if open && false {'
  tests: [./api/servers LateEvacuation]

- name: live-host-evacuated
  guarantee: G18
  rule: a host that is seen to send heartbeats is not evacuated
  new: 'if false {'
  tests: [./api/servers HostWithHeartbeats]

- name: evacuated-before-a-missed-heartbeat
  guarantee: G18
  rule: a host is evacuated only after it has missed a heartbeat
  new: 'if false {'
  tests: [./api/servers BetweenTwoHeartbeats]

- name: local-disk-evacuated
  guarantee: G18
  rule: no evacuation erases a local disk
  new: 'if false {'
  tests: [./api/servers EachServerGets]
