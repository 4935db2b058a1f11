---
# libvirt looks for hooks when it starts. Its guests keep running.
- name: Restart libvirt
  ansible.builtin.systemd: {name: "{{ lockstep_guard_libvirt_service }}", state: restarted}

- name: Restart the guard
  ansible.builtin.systemd: {name: lockstep-guard, state: restarted}
