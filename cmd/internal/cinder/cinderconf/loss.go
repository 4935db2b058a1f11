package cinderconf

import (
	"slices"
	"strings"
)

// EachBackend stands for the section of every backend, and for [backend_defaults].
const EachBackend = "*"

// Loss is an option of Cinder that changes what a cloud does, and that Lockstep does not honour.
type Loss struct {
	Section string
	Option  string // its value is no secret
	Then    string // what the cloud does after the move

	harmless []string // values with which nothing changes, in lower case
}

// Applies reports whether a cloud with this value loses something.
func (l Loss) Applies(value string) bool {
	value = strings.ToLower(strip(value))
	return value != "" && !slices.Contains(l.harmless, value)
}

func falseValues() []string { return []string{"false", "no", "off", "0"} }
func trueValues() []string  { return []string{"true", "yes", "on", "1"} }

// IsTrue reports whether oslo.config takes a value for true.
func IsTrue(value string) bool { return slices.Contains(trueValues(), strings.ToLower(strip(value))) }

// Losses returns all that both the conversion and the plan of an import look for.
func Losses() []Loss {
	const proxies = "links and the audit follow forwarded headers only from api.trusted_proxies, " +
		"so put your load balancers there"
	keyManagers := []string{
		"barbican",
		"castellan.key_manager.barbican_key_manager.barbicankeymanager",
		"cinder.keymgr.conf_key_mgr.confkeymanager",
	}

	return slices.Concat([]Loss{
		{
			Section:  commonSection,
			Option:   "backup_driver",
			Then:     "nodes keep backups only in a directory, S3, Swift or Ceph",
			harmless: sortedKeys(backupDrivers()),
		},
		{
			Section:  "key_manager",
			Option:   "backend",
			Then:     "nodes keep keys only in Barbican",
			harmless: keyManagers,
		},
		{
			Section:  commonSection,
			Option:   "no_snapshot_gb_quota",
			Then:     "snapshots will count as gigabytes, so raise those limits",
			harmless: falseValues(),
		},
		{
			Section:  commonSection,
			Option:   "quota_driver",
			Then:     "only the limits in the database will count",
			harmless: []string{"cinder.quota.dbquotadriver"},
		},
		{
			Section: commonSection,
			Option:  "default_group_type",
			Then:    "there will be no default",
		},
		{
			Section:  commonSection,
			Option:   "enable_new_services",
			Then:     "new members start enabled",
			harmless: trueValues(),
		},
		{
			Section:  commonSection,
			Option:   "message_ttl",
			Then:     "a message lasts as long as its failure",
			harmless: []string{"2592000"},
		},
		{
			Section:  commonSection,
			Option:   "osapi_max_limit",
			Then:     "a page of a list has up to 1000 entries",
			harmless: []string{"1000"},
		},
		{
			Section:  commonSection,
			Option:   "resource_query_filters_file",
			Then:     "users get a fixed set of filters",
			harmless: []string{"/etc/cinder/resource_filters.json"},
		},
		{
			Section: commonSection,
			Option:  "public_endpoint",
			Then:    proxies,
		},
		{
			Section:  commonSection,
			Option:   "use_forwarded_for",
			Then:     proxies,
			harmless: falseValues(),
		},
		{
			Section:  "oslo_middleware",
			Option:   "enable_proxy_headers_parsing",
			Then:     proxies,
			harmless: falseValues(),
		},
		{
			Section: "cors",
			Option:  "allowed_origin",
			Then:    "pages of other origins cannot call the API, unless your load balancer adds the headers",
		},
		{
			Section:  "audit_middleware_notifications",
			Option:   "driver",
			Then:     "nodes send no CADF events, but write audit files",
			harmless: []string{"noop"},
		},
		{
			Section:  "profiler",
			Option:   "enabled",
			Then:     "nodes trace only failovers, with OpenTelemetry",
			harmless: falseValues(),
		},
	}, placementLosses(), imageLosses(), codeLosses())
}

func placementLosses() []Loss {
	const stays = "a copy always stays on the backend of its source"

	return []Loss{
		{
			Section:  commonSection,
			Option:   "scheduler_max_attempts",
			Then:     "a creation that fails is not tried on another backend",
			harmless: []string{"1"},
		},
		{
			Section:  commonSection,
			Option:   "scheduler_weight_handler",
			Then:     "the greatest weight always wins",
			harmless: []string{"cinder.scheduler.weights.orderedhostweighthandler"},
		},
		{
			Section: commonSection,
			Option:  "scheduler_json_config_location",
			Then:    "no filter reads that file",
		},
		{
			Section:  commonSection,
			Option:   "snapshot_same_host",
			Then:     stays,
			harmless: trueValues(),
		},
		{
			Section:  commonSection,
			Option:   "cloned_volume_same_az",
			Then:     stays,
			harmless: trueValues(),
		},
	}
}

func imageLosses() []Loss {
	return []Loss{
		{
			Section:  commonSection,
			Option:   "enable_force_upload",
			Then:     "users can upload an attached volume with force, unless a policy forbids uploads",
			harmless: trueValues(),
		},
		{
			Section:  commonSection,
			Option:   "vmdk_allowed_types",
			Then:     "the kinds of images that nodes accept are fixed",
			harmless: []string{"streamoptimized,monolithicsparse"},
		},
		{
			Section: commonSection,
			Option:  "reserved_image_namespaces",
			Then:    "an upload keeps the properties of these namespaces",
		},
		{
			Section:  commonSection,
			Option:   "allow_compression_on_image_upload",
			Then:     "nodes upload no compressed containers",
			harmless: falseValues(),
		},
		{
			Section: commonSection,
			Option:  "allowed_direct_url_schemes",
			Then:    "images come through Glance, unless the driver clones them",
		},
		{
			Section:  commonSection,
			Option:   "glance_api_insecure",
			Then:     "nodes always check Glance's certificate, so set openstack.ca",
			harmless: falseValues(),
		},
		{
			Section: commonSection,
			Option:  "glance_certfile",
			Then:    "nodes show Glance no certificate of their own",
		},
		{
			Section:  EachBackend,
			Option:   "image_upload_use_cinder_backend",
			Then:     "an upload copies the data to Glance",
			harmless: falseValues(),
		},
	}
}

// codeLosses are the options by which a cloud runs Python of its own.
func codeLosses() []Loss {
	const then = "nodes run no Python but that of drivers"
	all := []Loss{
		{
			Section:  commonSection,
			Option:   "monkey_patch",
			Then:     then,
			harmless: falseValues(),
		},
		{
			Section: commonSection,
			Option:  "osapi_volume_ext_list",
			Then:    "all extensions are on",
		},
	}

	for _, class := range []struct{ option, standard string }{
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
		all = append(all, Loss{
			Section:  commonSection,
			Option:   class.option,
			Then:     then,
			harmless: []string{"cinder." + class.standard},
		})
	}
	return all
}

// warnOfLosses warns of each option that the cloud would lose.
func (c *converter) warnOfLosses(backends []string) {
	for _, l := range Losses() {
		sections := []string{l.Section}
		if l.Section == EachBackend {
			sections = append([]string{defaultsSection}, backends...)
		}
		for _, name := range sections {
			if o := c.all.find(name).options[l.Option]; o != nil && l.Applies(c.resolve(o, o.last()).plain) {
				c.warnLost(o, l.Then)
			}
		}
	}
}

// warnLost warns that an option has no effect in Lockstep, and says what happens instead.
func (c *converter) warnLost(o *option, then string) { c.warn("%s is lost: %s", o, then) }
