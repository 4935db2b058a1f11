package auth

// defaults returns the rules that apply unless a file overrides them. Cinder has no
// operator role. Where Cinder requires an administrator, an operator may run the
// deployment but not change its rules.
func defaults() map[string][]string {
	admin := []string{RoleAdmin}
	operate := []string{RoleAdmin, RoleOperator}
	look := []string{RoleAdmin, RoleOperator, RoleReader}
	change := []string{RoleAdmin, RoleOperator, RoleMember}
	all := Roles()
	rules := map[string][]string{PolicyAllProjects: operate, PolicyAny: all}
	for _, group := range []struct {
		roles    []string
		policies []string
	}{
		{admin, administration()}, {operate, operation()}, {look, observation()}, {change, changes()}, {all, reading()},
	} {
		for _, name := range group.policies {
			rules[name] = group.roles
		}
	}
	return rules
}

// administration returns the policies for changes that affect every project.
func administration() []string {
	return []string{
		"lockstep:peers:remove", "lockstep:certificate:renew", "lockstep:autopilot:set", "lockstep:promises:set", "lockstep:auto:set", "lockstep:services:remove", "lockstep:clusters:remove", "lockstep:restore", "lockstep:lost_writes:give", "lockstep:backups:forget", "lockstep:move",
		"lockstep:guards:register", "lockstep:sites:name",
		"lockstep:backup_stores:manage",
		"lockstep:backups:schedule", "lockstep:volumes:set_key", "lockstep:disks:set",
		"volume_extension:type_create", "volume_extension:type_update", "volume_extension:type_delete",
		"volume_extension:volume_type_encryption:create", "volume_extension:volume_type_encryption:get",
		"volume_extension:volume_type_encryption:update", "volume_extension:volume_type_encryption:delete",
		"volume_extension:types_extra_specs:create", "volume_extension:types_extra_specs:update", "volume_extension:types_extra_specs:delete",
		"volume_extension:quotas:update", "volume_extension:quotas:delete", "volume_extension:quota_classes:update",
		"group:group_types:create", "group:group_types:update", "group:group_types:delete", "group:group_types_specs:create",
		"group:group_types_specs:update", "group:group_types_specs:delete",
		"volume_extension:volume_type_access:addProjectAccess", "volume_extension:volume_type_access:removeProjectAccess",
		"volume_extension:default_set_or_update", "volume_extension:default_unset", "volume_extension:volume_actions:upload_public",
		"volume_extension:qos_specs_manage:create", "volume_extension:qos_specs_manage:update", "volume_extension:qos_specs_manage:delete",
	}
}

// operation returns the policies that an operator needs before, during and after a
// failover.
func operation() []string {
	return []string{
		"lockstep:failovers:create", "lockstep:failovers:abort", "lockstep:runs:create", "lockstep:runs:update", "lockstep:drills:create", "lockstep:clusters:adopt", "lockstep:clusters:reprotect",
		"lockstep:clusters:settle", "lockstep:lost_writes:get", "lockstep:lost_writes:rescue", "lockstep:jobs:get", "lockstep:jobs:update", "lockstep:auto:arm",
		"lockstep:guards:set", "lockstep:verification:set", "lockstep:verification:start", "lockstep:volumes:accept",
		"lockstep:sites:forget", "lockstep:volumes:forget", "lockstep:snapshot", "lockstep:peers:add", "lockstep:peers:vote", "lockstep:peers:lead", "lockstep:upgrade:finalize",
		"lockstep:deleted_volumes:get", "lockstep:deleted_volumes:restore", "lockstep:deleted_volumes:purge", "lockstep:retention:set",
		"lockstep:points:get", "lockstep:points:set", "lockstep:points:restore", "lockstep:points:copy", "lockstep:points:discard",
		"volume_extension:services:update", "volume:failover_host", "volume:freeze_host", "volume:thaw_host",
		"clusters:update",
		"group:enable_replication", "group:disable_replication", "group:failover_replication",
		"group:reset_status",
		"volume_extension:volume_admin_actions:reset_status", "volume_extension:volume_admin_actions:force_delete", "volume:force_delete",
		"volume_extension:volume_admin_actions:migrate_volume", "volume_extension:volume_admin_actions:migrate_volume_completion",
		"volume_extension:volume_admin_actions:extend_volume_completion",
		"volume_extension:snapshot_admin_actions:reset_status", "volume_extension:snapshot_admin_actions:force_delete",
		"volume_extension:volume_admin_actions:force_detach",
		"volume_extension:list_manageable", "volume_extension:volume_manage", "volume_extension:volume_unmanage",
		"snapshot_extension:list_manageable", "snapshot_extension:snapshot_manage", "snapshot_extension:snapshot_unmanage",
		"group:reset_group_snapshot_status", "workers:cleanup",
		"backup:backup-import", "backup:export-import", "volume_extension:backup_admin_actions:reset_status", "volume_extension:backup_admin_actions:force_delete",
		"volume_extension:volume_type_access:get_all_for_type", "volume_extension:default_get", "volume_extension:default_get_all",
		"volume_extension:qos_specs_manage:get_all", "volume_extension:qos_specs_manage:get",
	}
}

// observation returns the policies for reading the state of the deployment.
func observation() []string {
	return []string{
		"lockstep:status", "lockstep:metrics", "lockstep:events", "lockstep:failovers:get", "lockstep:runs:get", "lockstep:servers:get", "lockstep:clusters:get", "lockstep:peers:get", "lockstep:autopilot:get", "lockstep:attachments:get", "lockstep:upgrade:get",
		"lockstep:guards:get",
		"volume_extension:services:index", "clusters:get_all", "clusters:get",
		"scheduler_extension:scheduler_stats:get_pools", "volume_extension:capabilities",
		"volume_extension:quotas:show", "volume_extension:quota_classes:get", "volume_extension:hosts",
		"group:group_types_specs:get", "group:group_types_specs:get_all",
	}
}

// changes returns the policies for changing a project's own volumes.
func changes() []string {
	return []string{
		"lockstep:own:recover",
		"volume:create", "volume:update", "volume:delete", "volume:extend", "volume:retype",
		"volume:create_volume_metadata", "volume:update_volume_metadata", "volume:delete_volume_metadata",
		"volume:create_snapshot", "volume:update_snapshot", "volume:delete_snapshot", "volume:revert_to_snapshot",
		"volume:update_snapshot_metadata", "volume:delete_snapshot_metadata", "volume:update_readonly_flag",
		"volume:attachment_create", "volume:attachment_update", "volume:attachment_delete", "volume:attachment_complete",
		"volume_extension:volume_actions:attach", "volume_extension:volume_actions:detach",
		"volume_extension:volume_actions:reserve", "volume_extension:volume_actions:unreserve",
		"volume_extension:volume_actions:begin_detaching", "volume_extension:volume_actions:roll_detaching",
		"volume_extension:volume_actions:initialize_connection", "volume_extension:volume_actions:terminate_connection",
		"volume_extension:volume_image_metadata:set", "volume_extension:volume_image_metadata:remove",
		"group:create", "group:update", "group:delete", "group:create_group_snapshot", "group:delete_group_snapshot",
		"volume:create_from_image", "volume:reimage", "volume:reimage_reserved", "volume_extension:volume_actions:upload_image",
		"volume:create_transfer", "volume:accept_transfer", "volume:delete_transfer", "message:delete",
		"backup:create", "backup:update", "backup:delete", "backup:restore",
		"snapshot_extension:snapshot_actions:update_snapshot_status",
	}
}

// reading returns the policies for reading a project's own records and the public ones.
func reading() []string {
	return []string{
		"lockstep:own:get",
		"volume:get_all", "volume:get", "volume:get_volume_metadata", "volume:get_all_snapshots", "volume:get_snapshot",
		"volume:get_snapshot_metadata", "volume_extension:volume_encryption_metadata", "volume_extension:type_get_all", "volume_extension:type_get",
		"volume_extension:types_extra_specs:index", "volume_extension:types_extra_specs:show", "limits_extension:used_limits",
		"volume_extension:availability_zone_list", "volume_extension:volume_image_metadata:show",
		"group:get_all", "group:get", "group:list_replication_targets", "group:get_all_group_snapshots", "group:get_group_snapshot", "group:group_types:get",
		"message:get_all", "message:get", "volume:get_all_transfers", "volume:get_transfer", "backup:get_all", "backup:get",
	}
}

// details returns the defaults of the policies that hide a field, or that a request needs beside
// that of its route. Nil stands for the callers whom [PolicyAllProjects] allows.
func details() map[string][]string {
	change, all := []string{RoleAdmin, RoleOperator, RoleMember}, Roles()
	return map[string][]string{
		"volume:multiattach": change, "volume:multiattach_bootable_volume": change, "volume:extend_attached_volume": change,
		policyAdminMetadata: all,

		"volume_extension:volume_tenant_attribute": all, "volume_extension:extended_snapshot_attributes": all,
		"volume_extension:access_types_extra_specs": all, "volume_extension:volume_type_access": all,

		"volume_extension:volume_host_attribute": nil, "volume_extension:volume_mig_status_attribute": nil, "backup:backup_project_attribute": nil,
		"volume_extension:access_types_qos_specs_id": nil, "volume_extension:types_extra_specs:read_sensitive": nil,
		"group:access_group_types_specs": nil, "group:group_project_attribute": nil, "group:group_snapshot_project_attribute": nil,
	}
}

// counterparts returns, for one of Lockstep's own policies, Cinder's rules for the same action.
// An administrator needs them too, so that /v1 is no way around a cloud's restriction.
func counterparts(policy string) []string {
	const admin, update = "admin_api", "volume_extension:services:update"
	switch policy {
	case "lockstep:failovers:create", "lockstep:failovers:abort", "lockstep:runs:create", "lockstep:runs:update":
		return []string{update, "volume:failover_host"}
	case "lockstep:own:get", "lockstep:own:recover": // their routes have Cinder's policies too
		return nil
	case "lockstep:status":
		return []string{"volume_extension:services:index"}
	case "lockstep:clusters:get":
		return []string{"clusters:get_all", "clusters:get"}
	case "lockstep:clusters:remove":
		return []string{admin, "clusters:update"}
	case "lockstep:services:remove":
		return []string{admin, update}
	case "lockstep:attachments:get", "lockstep:snapshot", "lockstep:move", "lockstep:deleted_volumes:get", "lockstep:points:get":
		return []string{admin, PolicyAllProjects, "volume:get_all"}
	case "lockstep:lost_writes:rescue", "lockstep:deleted_volumes:restore", "lockstep:volumes:set_key", "lockstep:points:copy":
		return []string{admin, "volume_extension:volume_manage"}
	case "lockstep:points:restore":
		return []string{admin, "volume:revert_to_snapshot"}
	case "lockstep:volumes:accept":
		return []string{admin, "volume_extension:volume_admin_actions:reset_status"}
	case "lockstep:backups:forget", "lockstep:backup_stores:manage", "lockstep:backups:schedule":
		return []string{admin, "volume_extension:backup_admin_actions:force_delete"}
	case "lockstep:volumes:forget", "lockstep:sites:forget", "lockstep:deleted_volumes:purge", "lockstep:points:discard":
		return []string{admin, "volume:force_delete"}
	}
	return []string{admin}
}
