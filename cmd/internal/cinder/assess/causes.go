package assess

import (
	"cmp"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// The causes that an assessment adds to those of a protection report.
const (
	causeNotImportable = "not_importable"
	causeUnknownVolume = "unknown_volume"
	causeKeyUnchecked  = "key_unchecked"
	causeNoSites       = "no_sites" // the forecast has it too, for a cloud with several zones

	causeActiveSiteEmpty = "active_site_empty"
)

// causeNoRoom is the forecast's code for a lack of capacity.
const causeNoRoom = "no_room"

// wording replaces the words of a protection report, which speak of nodes and of commands that need
// a deployment. An empty message stays as it is.
type wording struct{ message, remedy string }

//nolint:gochecknoglobals // a table of constants, which Go cannot have
var wordings = map[string]wording{
	string(preflight.NoTarget):     {"", "add a replication_device to the backend, or move the volumes to one that has it"},
	string(preflight.Unreplicated): {"", "give each a replicated type with `openstack volume set --type TYPE --retype-policy on-demand VOLUME`"},
	string(preflight.LeftBehind):   {"", "fail back with Cinder, or restore a backup"},
	string(preflight.ReplicaError): {
		"there is no working replica at SITE",
		"check rbd-mirror and its log at SITE, starting with `rbd mirror image status POOL/IMAGE`",
	},
	string(preflight.Syncing):      {"the lag of the replica at SITE is unknown", "see the detail, and assess again"},
	string(preflight.NotFollowing): {"", "repair the replication on the storage"},
	string(preflight.NeverCopied):  {"", "repair the replication on the storage"},
	string(preflight.Lagging):      {"", "check the link to SITE and the replication schedule, or pass your RPO target with --rpo"},
	string(preflight.Unsynced):     {"", "assess again after the next sync"},
	string(preflight.NotMeasured):  {"the replication to SITE could not be measured", ""},

	client.CauseNoNova:     {"Nova was not asked", "source an administrator's openrc file, or set OS_CLOUD"},
	client.CauseNovaSilent: {"", "check Nova, and that your login has the admin role"},
	client.CauseNotInNova:  {"", "make sure that each reconnects by itself after a failover, or delete its attachment"},
	client.CauseNoVolumes: {
		"no disk is a Cinder volume, so no failover recovers the instance if its host is lost",
		"recreate those that matter, with all their disks on replicated volumes",
	},
	client.CauseOldConnection:   {"", "shelve and unshelve each instance"},
	client.CauseComputeHostDown: {"the compute host is down", "start the host, or evacuate its instances"},

	causeNotImportable: {"the volume cannot be migrated, so it was not assessed", "see the migration blockers"},
	causeUnknownVolume: {
		"Nova lists an attachment that cannot be migrated, or that Cinder's database did not have",
		"see the migration blockers, and assess again",
	},
	causeKeyUnchecked: {"the key of an encrypted volume was not checked", "make sure that Barbican survives the loss of the site"},
	causeNoRoom:       {"no compute host at SITE has enough free capacity", "free capacity at SITE, or add a compute host there"},
	causeActiveSiteEmpty: {
		"no instance was found on the compute hosts of the active site, so no capacity was checked",
		"check that the sites in --compute-hosts are not swapped",
	},
	causeNoSites: {
		"it is unknown which compute hosts would be lost with the site",
		"name a zone or aggregate for each site with `--compute-hosts default=NAME --compute-hosts SITE=NAME`",
	},
}

// reword gives a cause the words of an assessment.
func (a *assessment) reword(c *client.Cause) {
	c.Message = cmp.Or(strings.ReplaceAll(wordings[c.Code].message, "SITE", c.Site), c.Message)
	if c.Code == string(preflight.NotMeasured) {
		c.Detail = a.backends[c.Cluster].unmeasured[c.Site]
	}
}

// rewordShared also replaces the remedy. The forecast's own messages end with theirs.
func (a *assessment) rewordShared(c *client.SharedCause, volumes []client.VolumeProtection) {
	a.reword(&c.Cause)
	c.Remedy = strings.ReplaceAll(wordings[c.Code].remedy, "SITE", c.Site)
	if c.Code == client.CauseNoVolumes && a.NovaDisks != nil && a.NovaDisks.Setting == instances.DisksInSitePool {
		c.Remedy = "after the migration, replicate their disks with `lockstep instances protect`"
	}
	if c.Code == causeNoSites {
		c.Detail = "Nova's zones and aggregates are: " + listNames(a.hostGroupNames())
	}
	if c.Code == string(preflight.ReplicaError) {
		c.Remedy = strings.Replace(c.Remedy, "POOL/IMAGE", a.exampleImage(&c.Cause, volumes), 1)
	}
}

// exampleImage returns the image of a volume that has a cause, preferably the one that its detail is about.
func (a *assessment) exampleImage(c *client.Cause, volumes []client.VolumeProtection) string {
	image := "POOL/IMAGE"
	for i := range volumes {
		v := &volumes[i]
		if v.Cause.Code != c.Code || v.Cluster != c.Cluster || v.Cause.Site != c.Site {
			continue
		}
		image = a.backends[v.Cluster].images[v.ID]
		if v.Cause.Detail == c.Detail {
			break
		}
	}
	return image
}
