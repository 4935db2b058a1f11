package cinderconf

import (
	"regexp"
	"strings"
)

var (
	// importedOption matches the options of [DEFAULT] that an import turns into records.
	importedOption = regexp.MustCompile(`^(default_volume_type|` +
		`quota_(volumes|snapshots|gigabytes|groups|backups|backup_gigabytes)|` +
		`per_volume_size_limit|use_default_quota_class)$`)

	// poolOption matches the settings of a backend's pools.
	poolOption = regexp.MustCompile(`^(max_over_subscription_ratio|reserved_percentage|` +
		`filter_function|goodness_function)$`)

	// unneeded matches SECTION.OPTION if the option only says how Cinder's own processes run, or
	// belongs to a feature whose loss has a warning.
	unneeded = regexp.MustCompile(`^(` + strings.Join([]string{
		`DEFAULT\.(debug|verbose|log_\w+|logging_\w+|use_(syslog|journal|stderr|json|eventlog)|` +
			`syslog_log_facility|default_log_levels|watch_log_file)`,
		`DEFAULT\.(max_logfile_\w+|publish_errors|instance_(uuid_)?format|rate_limit_\w+|fatal_\w+|split_loggers)`,
		`DEFAULT\.(transport_url|control_exchange|rpc_\w+|conn_pool_\w+|executor_thread_pool_size|` +
			`notification_\w+|volume_usage_audit_period)`,
		`DEFAULT\.(osapi_volume_(workers|listen|listen_port|use_ssl)|api_paste_config|` +
			`api_rate_limit|enable_v[123]_api|project_id_regex|tcp_keep\w+|wsgi_\w+)`,
		`DEFAULT\.(max_header_line|client_socket_timeout|graceful_shutdown_timeout|backdoor_\w+|` +
			`run_external_periodic_tasks|lock_path|host|my_ip|state_path)`,
		`DEFAULT\.(report_interval|periodic_\w+|service_down_time|az_cache_duration|` +
			`backend_stats_polling_interval|reinit_driver_count|init_host_\w+)`,
		`DEFAULT\.(volume_service_inithost_offload|scheduler_driver_init_wait_time|` +
			`reservation_\w+|until_refresh|max_age|message_reap_interval|rootwrap_config)`,
		`DEFAULT\.(glance_(num_retries|request_timeout|api_version|api_ssl_compression|keyfile)|` +
			`image_conversion_\w+_limit|cinder_internal_tenant_\w+)`,
		`DEFAULT\.(backup_\w+|restore_discard_excess_bytes|swift_catalog_info|volume_transfer_\w+_length)`,
		`(database|coordination|oslo_concurrency|oslo_messaging_\w+|oslo_reports|` +
			`oslo_versionedobjects|oslo_middleware|healthcheck|profiler|cors|cache)\.\w+`,
		`(key_manager|barbican|barbican_service_user|vault|privsep_entrypoint|` +
			`audit_middleware_notifications|service_user)\.\w+`,
		`nova\.(auth_\w+|\w*(name|_id)|password|timeout|interface|cafile)`,
		`keystone_authtoken\.(memcache\w+|cache|token_cache_time|service_token_roles_required|` +
			`service_type|interface|region_name|signing_dir|auth_version|http_\w+)`,
		`oslo_policy\.(enforce_scope|remote_\w+)`,
	}, "|") + `)$`)
)

// reportUnused accounts for the options that the conversion has not used. Those that need no counterpart go to
// [Result].Unneeded. A warning names the others, or their whole section if none of its options is used.
func (c *converter) reportUnused() {
	c.markHandledElsewhere()

	var whole []string
	for _, key := range sortedKeys(c.all) {
		s := c.all[key]
		for _, name := range sortedKeys(s.options) {
			if o := s.options[name]; !o.used && unneeded.MatchString(key+"."+name) && optionName.MatchString(name) {
				o.used = true
				c.Unneeded = append(c.Unneeded, s.label()+" "+name)
			}
		}

		names := s.unused()
		switch {
		case len(names) == 0: // everything is accounted for
		case len(names) == len(s.options) && key != defaultsSection && key != "keystone_authtoken":
			whole = append(whole, s.label())
		default:
			c.warn("options of %s that are not converted: %s", s.label(), strings.Join(names, ", "))
		}
	}

	if len(whole) > 0 {
		c.warn("sections that are not converted: %s", strings.Join(whole, ", "))
	}
}

// markHandledElsewhere marks the options of [DEFAULT] that an import converts, or that only
// work in the section of a backend.
func (c *converter) markHandledElsewhere() {
	options := c.all.find(commonSection).options
	var imported []string
	for _, name := range sortedKeys(options) {
		switch o := options[name]; {
		case importedOption.MatchString(name):
			o.used = true
			imported = append(imported, name)
		case !o.used && poolOption.MatchString(name):
			o.used = true
			c.warn("%s is left out, because Cinder too reads it only in a backend's section and in [backend_defaults]",
				o)
		}
	}
	if len(imported) > 0 && c.moveIn == nil {
		c.warn("these are records, which come only with 'lockstep import': %s", strings.Join(imported, ", "))
	}
}

// unused names the options that are neither converted nor mentioned in a warning.
func (s *section) unused() (names []string) {
	for _, name := range sortedKeys(s.options) {
		switch o := s.options[name]; {
		case o.used:
			continue
		case optionName.MatchString(name):
			names = append(names, name)
		default: // the name may be part of a credential, so give only its line
			names = append(names, o.String())
		}
	}
	return names
}

// label names a section for a message.
func (s *section) label() string {
	if s.name != validName(s.name) {
		return "the section at " + s.String()
	}
	return "[" + s.name + "]"
}
