---
# meta/argument_specs.yml explains these.
lockstep_node: "{{ inventory_hostname if inventory_hostname is match('[0-9.]+$') else inventory_hostname_short }}"
lockstep_host: "{{ inventory_hostname }}"
lockstep_port: 9776
lockstep_site: ""
lockstep_witness: false

lockstep_driver_packages: []
lockstep_backends: []
lockstep_config: {}
lockstep_files: []
lockstep_tokens: []
lockstep_writable: []
lockstep_root: false

lockstep_program: lockstep
lockstep_login: "{{ lockstep_folder }}/operator.env"
lockstep_api_ca: "{{ lockstep_folder }}/tls/ca.pem"
lockstep_renew_within: 1440h
lockstep_timeout: 300

lockstep_renew: false
lockstep_finalize: false
lockstep_downgrade: false
lockstep_overwrite: false
lockstep_force_restart: false
