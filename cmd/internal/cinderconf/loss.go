package cinderconf

import (
	"slices"
	"strings"
)

// EachBackend stands for the section of every backend, and for [backend_defaults].
const EachBackend = "*"

// Loss is an option of Cinder that changes what a cloud does, and that Lockstep does not follow.
type Loss struct {
	Section, Option string // its value is no secret
	Then            string // what the cloud does after the move

	harmless []string // values with which nothing changes, in lower case
}

// Applies reports whether a cloud with this value loses something.
func (l Loss) Applies(value string) bool {
	value = strings.ToLower(strip(value))
	return value != "" && !slices.Contains(l.harmless, value)
}

func off() []string { return []string{"false", "no", "off", "0"} }
func on() []string  { return []string{"true", "yes", "on", "1"} }

// IsTrue reports whether oslo.config takes a value for true.
func IsTrue(value string) bool { return slices.Contains(on(), strings.ToLower(strip(value))) }

// Losses returns all that both the conversion and the plan of an import look for.
func Losses() []Loss {
	const proxies = "links and the audit follow forwarded headers only from api.trusted_proxies, so put your load balancers there"
	return slices.Concat([]Loss{
		{commonSection, "backup_driver", "nodes keep backups only in a directory, S3, Swift or Ceph", sortedKeys(backupDrivers())},
		{"key_manager", "backend", "nodes keep keys only in Barbican", []string{
			"barbican", "castellan.key_manager.barbican_key_manager.barbicankeymanager", "cinder.keymgr.conf_key_mgr.confkeymanager",
		}},
		{commonSection, "no_snapshot_gb_quota", "snapshots will count as gigabytes, so raise those limits", off()},
		{commonSection, "quota_driver", "only the limits in the database will count", []string{"cinder.quota.dbquotadriver"}},
		{commonSection, "default_group_type", "there will be no default", nil},
		{commonSection, "enable_new_services", "new members start enabled", on()},
		{commonSection, "message_ttl", "a message lasts as long as its failure", []string{"2592000"}},
		{commonSection, "osapi_max_limit", "a page of a list has up to 1000 entries", []string{"1000"}},
		{commonSection, "resource_query_filters_file", "users get a fixed set of filters", []string{"/etc/cinder/resource_filters.json"}},
		{commonSection, "public_endpoint", proxies, nil},
		{commonSection, "use_forwarded_for", proxies, off()},
		{"oslo_middleware", "enable_proxy_headers_parsing", proxies, off()},
		{"cors", "allowed_origin", "pages of other origins cannot call the API, unless your load balancer adds the headers", nil},
		{"audit_middleware_notifications", "driver", "nodes send no CADF events, but write audit files", []string{"noop"}},
		{"profiler", "enabled", "nodes trace only failovers, with OpenTelemetry", off()},
	}, placementLosses(), imageLosses(), codeLosses())
}

func placementLosses() []Loss {
	const stays = "a copy always stays on the backend of its source"
	return []Loss{
		{commonSection, "scheduler_max_attempts", "a creation that fails is not tried on another backend", []string{"1"}},
		{commonSection, "scheduler_weight_handler", "the greatest weight always wins", []string{"cinder.scheduler.weights.orderedhostweighthandler"}},
		{commonSection, "scheduler_json_config_location", "no filter reads that file", nil},
		{commonSection, "snapshot_same_host", stays, on()},
		{commonSection, "cloned_volume_same_az", stays, on()},
	}
}

func imageLosses() []Loss {
	return []Loss{
		{commonSection, "enable_force_upload", "users can upload an attached volume with force, unless a policy forbids uploads", on()},
		{commonSection, "vmdk_allowed_types", "the kinds of images that nodes accept are fixed", []string{"streamoptimized,monolithicsparse"}},
		{commonSection, "reserved_image_namespaces", "an upload keeps the properties of these namespaces", nil},
		{commonSection, "allow_compression_on_image_upload", "nodes upload no compressed containers", off()},
		{commonSection, "allowed_direct_url_schemes", "images come through Glance, unless the driver clones them", nil},
		{commonSection, "glance_api_insecure", "nodes always check Glance's certificate, so set openstack.ca", off()},
		{commonSection, "glance_certfile", "nodes show Glance no certificate of their own", nil},
		{EachBackend, "image_upload_use_cinder_backend", "an upload copies the data to Glance", off()},
	}
}

// codeLosses are the options by which a cloud runs Python of its own.
func codeLosses() []Loss {
	const then = "nodes run no Python but that of drivers"
	all := []Loss{{commonSection, "monkey_patch", then, off()}, {commonSection, "osapi_volume_ext_list", "all extensions are on", nil}}
	for _, class := range [][2]string{
		{"osapi_volume_extension", "api.contrib.standard_extensions"},
		{"volume_api_class", "volume.api.api"},
		{"volume_manager", "volume.manager.volumemanager"},
		{"scheduler_driver", "scheduler.filter_scheduler.filterscheduler"},
		{"scheduler_manager", "scheduler.manager.schedulermanager"},
		{"scheduler_host_manager", "scheduler.host_manager.hostmanager"},
		{"group_api_class", "group.api.api"},
		{"transfer_api_class", "transfer.api.api"},
		{"compute_api_class", "compute.nova.api"},
	} {
		all = append(all, Loss{commonSection, class[0], then, []string{"cinder." + class[1]}})
	}
	return all
}

// losses warns of each option that the cloud would lose.
func (c *converter) losses(backends []string) {
	for _, l := range Losses() {
		sections := []string{l.Section}
		if l.Section == EachBackend {
			sections = append([]string{defaultsSection}, backends...)
		}
		for _, name := range sections {
			if o := c.all.find(name).options[l.Option]; o != nil && l.Applies(c.resolve(o, o.last()).plain) {
				c.lose(o, l.Then)
			}
		}
	}
}

func (c *converter) lose(o *option, then string) { c.warn("%s is lost: %s", o, then) }
