---
argument_specs:
  main:
    short_description: Install Lockstep, and renew its certificates
    description: Restarts no agent. The playbook deploy.yml continues with the tasks of roll and finish.
    options:
      lockstep_folder:
        description: Absolute path of the folder of C(lockstep init) on the controller. It names a new deployment.
        type: str
        required: true
      lockstep_packages:
        description: Files on the controller that end in .deb or .rpm, or names in the node's repositories.
        type: list
        elements: str
        required: true
      lockstep_driver_packages:
        description: Further packages, which a witness does not get.
        type: list
        elements: str
      lockstep_node:
        description: Name of the node. Never change it.
        type: str
      lockstep_host:
        description: Host name or IP address by which nodes, users and the controller reach the node.
        type: str
      lockstep_port:
        description: Port of the API. Raft and gossip take the next two.
        type: int
      lockstep_site:
        description: Where the node stands. The site of the primary storage is C(default).
        type: str
      lockstep_witness:
        description: The node only votes, and gets no backend.
        type: bool
      lockstep_uid:
        description: Number of the user and group lockstep. By default that of the other nodes, or 64776.
        type: int
      lockstep_backends:
        description: The key C(backends) of the configuration. By default that of the folder.
        type: list
        elements: dict
      lockstep_config:
        description: Further keys of the configuration. Sections are merged, and lists replaced.
        type: dict
      lockstep_files:
        description: Text files that the configuration names. A change restarts the agent.
        type: list
        elements: dict
        options:
          dest: {description: Absolute path on the node., type: str, required: true}
          src: {description: Path on the controller. Ansible Vault may have encrypted the file., type: str}
          content: {description: The text itself. It replaces src., type: str}
          owner: {description: By default lockstep., type: str}
          mode: {description: Octal digits in quotes. By default 0600., type: str}
      lockstep_tokens:
        description: Further entries of the token file, as C(lockstep security token create) prints them.
        type: list
        elements: dict
      lockstep_writable:
        description: Further directories to which the agent and its drivers may write.
        type: list
        elements: str
      lockstep_root:
        description: Lets Cinder's drivers become root through sudo, and lifts the unit's confinement. A witness ignores it.
        type: bool
      lockstep_program:
        description: The command lockstep on the controller.
        type: str
      lockstep_login:
        description: Shell file on the controller that exports an administrator's credentials. May be an openrc.
        type: str
      lockstep_api_ca:
        description: Authority of the API's certificate, on the controller.
        type: str
      lockstep_renew_within:
        description: Certificates that end within this time are renewed.
        type: str
      lockstep_timeout:
        description: Seconds to wait until a node may restart, and until it is ready.
        type: int
      lockstep_renew:
        description: Renew all certificates now.
        type: bool
      lockstep_finalize:
        description: Finalize an upgrade. The previous release cannot start afterwards.
        type: bool
      lockstep_downgrade:
        description: Allow packages that are older than the installed ones.
        type: bool
      lockstep_overwrite:
        description: Replace files that were edited on a node.
        type: bool
      lockstep_force_restart:
        description: Restart nodes even if that stops the deployment or disturbs a failover.
        type: bool
