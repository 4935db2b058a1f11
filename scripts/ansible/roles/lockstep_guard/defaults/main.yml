---
# docs/guards.md explains these, and the variables without a default.
lockstep_guard_host: "{{ inventory_hostname_short }}"
lockstep_guard_package: lockstep
lockstep_guard_program: lockstep
lockstep_guard_login: "{{ lockstep_guard_folder }}/operator.env"
lockstep_guard_libvirt_service: libvirtd
