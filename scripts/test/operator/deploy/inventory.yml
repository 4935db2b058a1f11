---
lockstep:
  hosts:
    node1.test: {lockstep_site: default}
    node2.test: {lockstep_site: site-b}
    node3.test: {lockstep_site: site-c, lockstep_witness: true}
  vars:
    ansible_user: root
    lockstep_folder: "{{ lookup('env', 'LAB') }}/prod"
    lockstep_packages: "{{ query('fileglob', lookup('env', 'PACKAGES') ~ '/new/*.deb') }}"
    lockstep_files:
      - {dest: /etc/array/login.json, content: '{"password":"open-sesame"}'}
