---
- name: Package from a repository
  ansible.builtin.package: {name: "{{ lockstep_guard_package }}"}
  when: lockstep_guard_package is not search('[.](deb|rpm)$')
  notify: Restart the guard

- name: Copy the package file
  ansible.builtin.copy: {src: "{{ lockstep_guard_package }}", dest: /var/cache/lockstep-guard/, mode: "0644"}
  when: lockstep_guard_package is search('[.](deb|rpm)$')

- name: Package for Debian
  ansible.builtin.apt: {deb: "/var/cache/lockstep-guard/{{ lockstep_guard_package | basename }}"}
  when: lockstep_guard_package is search('[.]deb$')
  notify: Restart the guard

- name: Package for RPM
  ansible.builtin.dnf:
    name: /var/cache/lockstep-guard/{{ lockstep_guard_package | basename }}
    disable_gpg_check: true # make packages signs nothing
  when: lockstep_guard_package is search('[.]rpm$')
  notify: Restart the guard
