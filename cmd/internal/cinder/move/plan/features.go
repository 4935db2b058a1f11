package plan

// The findings about features.
const (
	EncryptedVolumes    Code = "encrypted-volumes"
	EncryptedTypes      Code = "encrypted-types"
	Backups             Code = "backups"
	BackupStores        Code = "backup-stores"
	ConsistencyGroups   Code = "consistency-groups"
	SnapshotCredentials Code = "snapshot-credentials"
	QuotaClasses        Code = "quota-classes"
	GroupTypeAccess     Code = "group-type-access"
	Zones               Code = "zones"
	Keys                Code = "keys"
	ImageCache          Code = "image-cache"
	Messages            Code = "messages"
	SnapshotTypes       Code = "snapshot-types"
	ReplicationByType   Code = "replication-by-type"
	DisabledServices    Code = "disabled-services"
	BackendNames        Code = "backend-names"
	Options             Code = "options"
	Policy              Code = "policy"
	PolicyRules         Code = "policy-rules"
	Notifications       Code = "notifications"
	Root                Code = "root"
)

func unsupportedFeatures() []Finding {
	return []Finding{
		{
			Code: EncryptedVolumes, Effect: StopsImport, Drop: "encryption", What: "Volumes with an encryption that Lockstep cannot serve",
			Remedy: "In Cinder, move their keys to Barbican, or retype them. If you drop one, it keeps its data and snapshots, but cannot be attached, detached or failed over.",
		},
		{
			Code: EncryptedTypes, Effect: StopsImport, Drop: "encryption", What: "Volume types that the backend encrypts",
			Remedy: "Delete them in Cinder. If you drop one that is a default, new volumes get another type, and are not encrypted.",
		},
		{
			Code: Backups, Effect: StopsImport, Drop: "backups", What: "Backups that cannot be migrated",
			Remedy: "Each example says why. The other backups move. If you drop these, keep Cinder's database: only Cinder can restore them.",
		},
		{
			Code: ConsistencyGroups, Effect: StopsImport, Drop: "consistency-groups", What: "Old consistency groups and their snapshots",
			Remedy: "Replace them with generic groups. If you drop them, their volumes and snapshots move without a group.",
		},
		{
			Code: SnapshotCredentials, Effect: StopsImport, Drop: "snapshot-credentials", What: "Snapshots with credentials of their own",
			Remedy: "Lockstep keeps no provider_auth for snapshots. Delete them, or drop only the credentials if the driver can do without.",
		},
		{
			Code: QuotaClasses, Effect: StopsImport, Drop: "quota-classes", What: "Limits in quota classes that are not in force",
			Remedy: "Lockstep has one set of default limits. Give projects their own limits where you need these.",
		},
		{
			Code: GroupTypeAccess, Effect: StopsImport, Drop: "group-type-access", What: "Access of projects to private group types",
			Remedy: "Make these types public. If you drop the access, only administrators see them.",
		},
		{
			Code: PolicyRules, Effect: StopsImport, Drop: "policy-rules", What: "Rules of the policy that Lockstep cannot honour",
			Remedy: "Change them in Cinder. If you drop them, give the nodes a policy file that restricts the same in another way.",
		},
		{
			Code: Zones, Effect: StopsImport, Drop: "zones", What: "Volumes and groups in another zone than their backend",
			Remedy: "Correct the backend's zone in Cinder. If you drop their zones, they are migrated and take that of their backend.",
		},
	}
}

func differences() []Finding {
	return []Finding{
		{
			Code: Keys, Effect: Informs, What: "Encrypted volumes whose keys the nodes may not read yet",
			Remedy: "They are migrated, and work. But their instances cannot be recovered after a failover until the keys are shared: see docs/encryption.md.",
		},
		{
			Code: ImageCache, Effect: Informs, What: "Volumes of the image cache",
			Remedy: "Lockstep fills a cache of its own. They are migrated as ordinary volumes, which you can delete.",
		},
		{
			Code: Messages, Effect: Informs, What: "Messages about failed requests",
			Remedy: "They stay in Cinder. Read them first with `cinder message-list`.",
		},
		{
			Code: SnapshotTypes, Effect: Informs, What: "Snapshots of another type than their volume",
			Remedy: "They take their volume's type. Check the quotas for that type.",
		},
		{
			Code: ReplicationByType, Effect: Informs, What: "Volumes whose replication status contradicts their type",
			Remedy: "As in Cinder, the status decides: volumes that are disabled or not-capable do not fail over, and the others do.",
		},
		{
			Code: DisabledServices, Effect: Informs, What: "Disabled members of an enabled cluster",
			Remedy: "Lockstep's members start enabled. Disable them after the migration if the reason still holds.",
		},
		{
			Code: BackendNames, Effect: Informs, What: "Types whose volume_backend_name is not the name of a section",
			Remedy: "They make volumes only with a driver that reports this name. Keep the option volume_backend_name, also if you change to Lockstep's own RBD driver.",
		},
		{
			Code: Policy, Effect: Informs, Drop: "policy", What: "Policy files",
			Remedy: "The finish refuses nodes without a policy. `lockstep config import` copies the files that are beside its cinder.conf.",
		},
		{
			Code: Root, Effect: Informs, What: "Backends whose driver needs root",
			Remedy: "The package's unit forbids that. On their nodes, follow \"Drivers that need root\" in docs/cinder-drivers.md.",
		},
		{
			Code: BackupStores, Effect: Informs, What: "Backups that need their store",
			Remedy: "Each node needs it in volume_backups, as the first store of its kind. `lockstep config import` writes that from the files of cinder-backup.",
		},
		{
			Code: Notifications, Effect: Informs, What: "Notifications",
			Remedy: "Each node needs the section notifications, which `lockstep config import` writes for RabbitMQ.",
		},
		{
			Code: Options, Effect: Informs, What: "Options that Lockstep does not honour",
			Remedy: "Check that the cloud can do without them.",
		},
	}
}
