---
# Two sites with a Ceph cluster each, and a witness at a third place.
lockstep:
  hosts:
    node1.example.org: {lockstep_site: default}
    node2.example.org: {lockstep_site: site-b}
    node3.example.org:
      lockstep_site: site-c
      lockstep_witness: true
      lockstep_files: []
  vars:
    # The first run writes this folder. It has all keys: back it up, and keep it out of git.
    lockstep_folder: "{{ inventory_dir }}/prod"
    lockstep_packages: ["{{ inventory_dir }}/packages/lockstep.deb"]
    lockstep_driver_packages: ["{{ inventory_dir }}/packages/lockstep-driver-rbd.deb"]
    lockstep_files:
      - {src: "{{ inventory_dir }}/ceph/default.conf", dest: /etc/ceph/default.conf}
      - {src: "{{ inventory_dir }}/ceph/default.keyring", dest: /etc/ceph/default.keyring}
      - {src: "{{ inventory_dir }}/ceph/site-b.conf", dest: /etc/ceph/site-b.conf}
      - {src: "{{ inventory_dir }}/ceph/site-b.keyring", dest: /etc/ceph/site-b.keyring}
    lockstep_backends:
      - name: ceph
        cluster: prod@ceph
        driver: /usr/libexec/lockstep/lockstep-driver-rbd
        targets: [site-b]
        options:
          mirroring: journal
          sites:
            default: {conf: /etc/ceph/default.conf, keyring: /etc/ceph/default.keyring, user: lockstep, pool: volumes}
            site-b: {conf: /etc/ceph/site-b.conf, keyring: /etc/ceph/site-b.keyring, user: lockstep, pool: volumes}
    lockstep_config:
      log_format: json
      state_backups: {directory: /srv/backup/lockstep}
