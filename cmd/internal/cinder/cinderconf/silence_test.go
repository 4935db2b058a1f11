package cinderconf_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// keystone begins a file whose further lines describe the login to Keystone.
const keystone = head + "[keystone_authtoken]\nauth_url = https://k:5000\n"

// bus begins a file whose next word is the address for notifications.
const bus = head + "[oslo_messaging_notifications]\ndriver = messagingv2\ntransport_url = "

func TestWhatChangesNothingIsFoldedAway(t *testing.T) {
	t.Parallel()
	got := convert(t, head+"san_ip = x\nvolume_driver = d\n[DEFAULT]\nauth_strategy = noauth\nuse_syslog = true\nosapi_max_limit = 1000\n[database]\nconnection = c")
	if want := []string{"[DEFAULT] use_syslog", "[database] connection"}; len(got.Warnings) > 0 || !slices.Equal(got.Unneeded, want) {
		t.Errorf("warnings %q, and not needed %q; want only %q", got.Warnings, got.Unneeded, want)
	}
}

func TestWhatCinderUsesIsKept(t *testing.T) {
	t.Parallel()
	const ceph = head + "volume_driver = cinder.volume.drivers.rbd.RBDDriver\n"
	for text, want := range map[string]string{
		"[DEFAULT]\nenabled_backends = PureFC,,PureFC\n[purefc]\nsan_ip = x":                                      "name: PureFC",
		"[DEFAULT]\nenabled_backends = a\n[backend_defaults]\nvolume_driver = d":                                  "volume_driver: d",
		head + "[DEFAULT]\nvolume_name_template = east-%s":                                                        "volume_name_template: east-%s",
		ceph + "[DEFAULT]\nvolume_name_template = west-%s":                                                        "volume_name_template: west-%s",
		head + "san_ip = $my_ip\n[DEFAULT]\nmy_ip = 192.0.2.7":                                                    "default: 192.0.2.7",
		head + "dir = $state_path/a$$":                                                                            `dir: "$state_path/a\\$"`,
		head + "replication_device = backend_id: far,\n  san_ip: x":                                               "far: x",
		head + "replication_device = backend_id:far\n[far]\nnetapp_vserver = svm":                                 "far: netapp_vserver: svm",
		head + "replication_device = backend_id:far\n[far]\nnetapp_password = p":                                  "sections.far.netapp_password: /s/a-sections.far.netapp_password",
		head + "vmware_cluster_name = a\nvmware_cluster_name = b":                                                 "vmware_cluster_name: - a - b",
		head + "zoning_mode = fabric\n[fc-zone-manager]\nfc_fabric_names = A\n[A]\nfc_user = u":                   "A: fc_user: u",
		head + "backend_availability_zone = az1\n[DEFAULT]\nstorage_availability_zone = z":                        " availability_zone: az1",
		head + "[DEFAULT]\nstorage_availability_zone = z":                                                         " availability_zone: z",
		head + "[DEFAULT]\ndefault_availability_zone = z":                                                         "openstack: default_availability_zone: z",
		head + "backend_availability_zone = az1":                                                                  "default_availability_zone: nova",
		head + "[DEFAULT]\nallow_availability_zone_fallback = yes":                                                "allow_availability_zone_fallback: true",
		head + "[DEFAULT]\nscheduler_default_filters = DriverFilter, DriverFilter\nscheduler_default_weighers =":  "filters: - DriverFilter weighers: []",
		head + "[DEFAULT]\ncapacity_weight_multiplier = -1e1":                                                     "capacity_weight_multiplier: -10",
		head + "[oslo_policy]\nenforce_new_defaults = False":                                                      "enforce_new_defaults: false",
		bus + "rabbit://u%40x:p@a,u%40x:p@[::1]:1/v%2F":                                                           `brokers: - a:5672 - "[::1]:1" username: u@x password_file: /s/rabbit-password virtual_host: v/ insecure: true`,
		bus + "rabbit://u:p@a:5671//?ssl=1\n[oslo_messaging_rabbit]\nssl_ca_file = /ca":                           "virtual_host: / tls: true ca: /ca",
		bus + "rabbit://a\ntopics = x,y\n[DEFAULT]\ncontrol_exchange = c\nvolume_usage_audit_period = day@6":      "exchange: c topics: - x - \"y\" audit_period: day@6",
		bus + "rabbit://a\n[oslo_messaging_rabbit]\nrabbit_quorum_queue = true\nrabbit_quorum_delivery_limit = 7": "quorum: true queue_arguments: x-delivery-limit: 7",
		head + "volume_driver = a.NfsDriver\n[nova]\nauth_section = s\n[s]\nusername = u":                         "nova: auth_section: s s: username: u",
		keystone: "glance: catalog nova: catalog interface: public",
		keystone + "[DEFAULT]\nglance_api_servers = http://g:9292":                                     "glance: http://g:9292",
		keystone + "[DEFAULT]\nglance_api_servers = http://u:p@g":                                      "glance: catalog",
		keystone + "[DEFAULT]\nglance_catalog_info = image:glance:internalURL":                         "interface: internal",
		keystone + "[DEFAULT]\nimage_conversion_dir = /big":                                            "staging: directory: /big",
		keystone + "[DEFAULT]\nimage_conversion_disable = true":                                        "staging: raw_only: true",
		keystone + "[nova]\nregion_name = r\ninterface = admin\ncafile = /n.pem":                       "region: r interface: admin ca: /n.pem",
		keystone + "service_token_roles = a, b":                                                        "service_token_roles: - a - b",
		keystone + "cafile = /ca.pem":                                                                  "ca: /ca.pem",
		keystone + "www_authenticate_uri = https://public":                                             "public_url: https://public",
		keystone + "user_domain_id = default":                                                          "user_domain_id: default",
		keystone + "user_id = 007\nproject_id = p\nproject_domain_id = d":                              `user_id: "007" password_file: /s/keystone-password project_id: p project_domain_id: d`,
		keystone + "application_credential_id = c\napplication_credential_secret = s":                  "application_credential_id: c application_credential_secret_file: /s/keystone-application-credential",
		keystone + "auth_type = v3applicationcredential\napplication_credential_name = c\nuser_id = u": "user_id: u application_credential_name: c",
		keystone + "default_domain_name = d":                                                           "user_domain: d project_domain: d",
		keystone + "auth_type = v3applicationcredential":                                               "mode: keystone",
		head + "[keystone_authtoken]\nauth_section = s\n[s]\nauth_url = http://k\nusername = u":        "auth_url: http://k username: u",
		head + "[keystone_authtoken]\nauth_host = k\nadmin_user = u":                                   "auth_url: https://k:35357 username: u",
	} {
		if out := printed(t, convert(t, text)); !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			t.Errorf("%q: want %s in\n%s", text, want, out)
		}
	}
}

func TestWhatIsNotConvertedIsNamed(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		head:     "no section auth",
		keystone: "no policy.yaml is beside cinder.conf",

		head + "[DEFAULT]\nour_patch = true":                                            "options of [DEFAULT] that are not converted: our_patch",
		head + "[ours]\nconnection = c":                                                 "sections that are not converted: [ours]",
		head + "[DEFAULT]\nbackup_driver = swift":                                       "line 5: backup_driver is lost: nodes keep backups only in",
		head + "[DEFAULT]\nscheduler_default_filters = OurFilter":                       `"OurFilter" is lost`,
		head + "[DEFAULT]\nvolume_number_multiplier = nan":                              "volume_number_multiplier is lost",
		head + "[oslo_policy]\npolicy_file = ours.yaml":                                 "policy_file names no file here",
		head + "[oslo_messaging_notifications]\ndriver = log":                           `"log" is lost`,
		head + "volume_driver = a.NfsDriver":                                            "backend a needs root, which",
		bus + "kafka://k:9092":                                                          "driver is lost",
		head + "backend_availability_zone = a:b":                                        "the name of a zone",
		keystone + "[nova]\nauth_type = password":                                       "the roles admin and service",
		head + "backend_host = h":                                                       "backend_host has no effect",
		head + "sections = s":                                                           "sections is left out",
		head + "x = 1\nx = 2":                                                           "line 5: x is set more than once",
		head + "x = 1\n  y = 2":                                                         "the indented lines below it",
		head + "SAN_IP = x":                                                             "this is not san_ip",
		head + "password = pa$word":                                                     "password refers to an option that no file sets",
		head + "x = $y\n[backend_defaults]\ny = 1":                                      "Cinder puts in nothing",
		head + "replication_device = backend_id:b,c,d:e":                                "part 3 is left out",
		"[DEFAULT]\nenabled_backends = a:b\n[a:b]":                                      `"a:b" is now called a-b`,
		keystone + "auth_type = v3applicationcredential":                                "has no application_credential_id",
		keystone + "auth_type = v3oidcpassword":                                         `"v3oidcpassword" is not converted`,
		keystone + "auth_type = v3applicationcredential\napplication_credential_id = c": "has no application_credential_secret",
		head + "zoning_mode = fabric\n[fc-zone-manager]\nfc_fabric_names = fa":          `the fabric "fa" has no section`,
		keystone + "system_scope = all":                                                 "set auth.keystone.project",
		keystone + "password = p":                                                       "set auth.keystone.username",
		keystone + "insecure = true":                                                    "not converted: insecure",
	} {
		got := convert(t, text)
		printed(t, got)
		if !strings.Contains(strings.Join(got.Warnings, "\n"), want) {
			t.Errorf("%q: warnings %q, want %s", text, got.Warnings, want)
		}
	}
}

func TestNoCredentialIsPrinted(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		head + "lightos_jwt = s3cr3t",
		head + "smbfs_mount_options = -o user=a%s3cr3t",
		head + "smbfs_mount_options = vers=3.0,USERNAME=dom/a b%s3cr3t,rw",
		head + "SAN_PASSWORD = s3cr3t",
		head + "password = pa$s3cr3t",
		head + "x = a$pwd\npwd = s3cr3t",
		head + "san_ip = x\n  san_password = s3cr3t",
		head + "url = https://a:b/s3cr3t@c",
		head + "url = https://c?api_token=s3cr3t",
		head + "san_private_key = -----BEGIN PRIVATE KEY-----\n s3cr3t\nab+s3cr3t=",
		head + "hypermetro_device = san_user:a,san_password:s3cr3t",
		head + "u4p_failover_target = san_ip:a\nu4p_failover_target = san_ip:b,san_password:s3cr3t",
		head + "replication_device = backend_id:b,x:$pwd\npwd = s3cr3t",
		head + "replication_device = backend_id:b,password:a,s3cr3t,login:c",
		head + "replication_device = backend_id:b,iscsi_info:{CHAPinfo:u;s3cr3t}",
		head + "[DEFAULT]\ntransport_url = rabbit://a:s3cr3t@b",
		head + "[keystone_authtoken]\nauth_url = https://a:s3cr3t@k",
		bus + "rabbit://a:s3cr3t@b", bus + "rabbit://a:b/s3cr3t@c", bus + "rabbit://a:s3cr3t,b@c", bus + "rabbit://a:s3cr3t?b@c", bus + "rabbit://a:b@s3cr3t@c",
		head + "[nova]\npassword = s3cr3t",
		keystone + "application_credential_secret = s3cr3t",
		keystone + "application_credential_id = c\napplication_credential_secret = s3cr3t",
	} {
		got := convert(t, text)
		if said := printed(t, got) + strings.Join(got.Warnings, "\n"); strings.Contains(said, "s3cr3t") {
			t.Errorf("%q:\n%s", text, said)
		}
	}
}

func TestEachSecretHasAFileOfItsOwn(t *testing.T) {
	t.Parallel()
	got := convert(t, keystone+"password = 1\n[DEFAULT]\nenabled_backends = keystone\n[keystone]\npassword = 2")
	if texts := slices.Sorted(maps.Values(got.Files)); !slices.Equal(texts, []string{"1", "2"}) || got.Files[got.Backends[0].Secrets["password"]] != "2" {
		t.Errorf("files %q", got.Files)
	}
}

func TestTheCacheAndTheCheckOfSignaturesAreConverted(t *testing.T) {
	t.Parallel()
	got := printed(t, convert(t, keystone+"[a]\nimage_volume_cache_enabled = True\nimage_volume_cache_max_count = 7\n[DEFAULT]\nverify_glance_signatures = disabled"))
	if !strings.Contains(got, "images: 7\n") || !strings.Contains(got, "verify_signatures: false\n") {
		t.Error(got)
	}
}
