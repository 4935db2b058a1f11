package fsm

import (
	"reflect"
	"slices"
)

// commands declares every type of command with its [Kind], whether it can grow the state,
// which nodes may propose it, and the log format that added it, if that is not the first.
// Never reuse a number: append new ones.
//
// A command that is bounded cannot fill a disk, however often it is repeated. It frees
// space, replaces a bounded value in an existing record, or is a step of an admitted
// failover or operation. Such a command may use the space that is reserved for a full
// disk.
//
//nolint:gochecknoglobals // a table of constants, which Go cannot have
var commands = [...]declaration{
	// Each node has one record, which its next registration replaces.
	1:  bounded(theNode[RegisterNode]),
	2:  bounded(theLeader[RemoveNode]),
	3:  grows(theNode[RegisterService]),
	4:  bounded(theLeader[DeleteService]),
	5:  bounded(aUser[SetServiceDisabled]),
	6:  bounded(aUser[SetClusterDisabled]),
	7:  bounded(aUser[SetFrozen]),
	8:  bounded(theService[FreezeReported]),
	9:  bounded(aUser[RequestFailover]),
	10: bounded(aUser[AbortFailover]),
	11: bounded(theService[MemberDrained]),
	12: bounded(theLeader[Assign]),
	13: bounded(theService[Claim]),
	14: bounded(theExecutor[StageResults]),
	15: bounded(theExecutor[FailoverCompleted]),
	16: bounded(theExecutor[FailoverRefused]),
	17: bounded(theExecutor[AttemptEnded]),
	18: bounded(theLeader[GiveUp]),
	19: bounded(theService[MemberSwitched]),
	20: bounded(theLeader[FinishFailover]),
	21: bounded(theLeader[SettleResults]),
	22: grows(aUser[CreateVolume]),
	23: bounded(aUser[DeleteVolume]),
	24: grows(aUser[ExtendVolume]),
	25: grows(aUser[CreateSnapshot]),
	26: bounded(aUser[DeleteSnapshot]),
	27: bounded(theService[EndOperation]),
	28: bounded(theLeader[MoveOperations]),
	29: grows(aUser[CreateVolumeType]),
	30: bounded(aUser[DeleteVolumeType]),
	31: grows(aUser[EditVolume]),
	32: grows(aUser[EditSnapshot]),
	33: bounded(aUser[ResetVolume]),
	34: bounded(aUser[ResetSnapshot]),
	35: bounded(aUser[MoveAttaching]),
	36: grows(aUser[CreateAttachment]),
	37: grows(aUser[UpdateAttachment]),
	38: bounded(aUser[DeleteAttachments]),
	39: grows(aUser[SetQuota]),
	40: grows(aUser[SetExtraSpecs]),
	41: grows(aUser[EditVolumeType]),
	42: bounded(theServiceOrLeader[ReportStuck]),
	43: grows(aUser[ManageVolume]),
	44: bounded(aUser[UnmanageVolume]),
	45: grows(aUser[RetypeVolume]),
	46: grows(aUser[CreateGroupType]),
	47: grows(aUser[EditGroupType]),
	48: bounded(aUser[DeleteGroupType]),
	49: grows(aUser[CreateGroup]),
	50: grows(aUser[EditGroup]),
	51: bounded(aUser[ResetGroup]),
	52: bounded(aUser[DeleteGroup]),
	53: bounded(aUser[SetGroupReplication]),
	54: bounded(theService[ReportSites]),
	55: bounded(aUser[ForgetSite]),
	56: bounded(theService[ReportServiceError]),
	57: bounded(aUser[AdoptCluster]),
	58: bounded(aUser[RemoveCluster]),
	59: bounded(aUser[ForgetVolume]),
	60: bounded(theService[SiteClosed]),
	61: bounded(theService[SiteResynced]),
	62: bounded(aUser[ReprotectSite]),
	63: bounded(theService[SiteFailed]),
	64: bounded(theLeader[SetVote]),
	65: bounded(theLeader[FinalizeFormat]).since(2),
	66: grows(aUser[BackupPart]).since(2),
	67: grows(aUser[RestoreBackup]).since(2),
	68: bounded(theService[ReportTarget]).since(2),
	69: bounded(theLeader[ReportQuorum]).since(2),
	70: bounded(theLeader[AdvanceWebhook]).since(2), //mutant:follower-moves-a-webhook
	71: bounded(aUser[SetAutopilot]).since(2),
	72: bounded(theService[TakeLock]).since(2),
	73: bounded(theService[ReleaseLock]).since(2),
	74: bounded(theLeader[FreeLocks]).since(2),
	75: bounded(aUser[RecordRequest]).since(2),
	76: bounded(theService[ReportFound]).since(3),
	77: bounded(aUser[DiscardAside]).since(3),
	78: grows(theService[KeepExport]).since(3),

	79:  grows(aUser[ReimageVolume]).since(3),
	80:  bounded(aUser[UploadVolume]).since(3),
	81:  grows(aUser[EditImageMetadata]).since(3),
	82:  bounded(aUser[RevertVolume]).since(3),
	83:  grows(aUser[RecordUnplaced]).since(3),
	84:  bounded(theService[ReportAbilities]).since(3),
	85:  bounded(theLeader[StrikeServerEvents]).since(3),
	86:  bounded(aUser[UpdateSnapshotStatus]).since(3),
	87:  grows(aUser[ManageSnapshot]).since(3),
	88:  bounded(aUser[UnmanageSnapshot]).since(3),
	89:  grows(aUser[CreateGroupSnapshot]).since(3),
	90:  bounded(aUser[DeleteGroupSnapshot]).since(3),
	91:  bounded(aUser[ResetGroupSnapshot]).since(3),
	92:  grows(aUser[CopyGroup]).since(3),
	93:  grows(aUser[SetTypeAccess]).since(3),
	94:  grows(aUser[SetDefaultType]).since(3),
	95:  grows(aUser[CreateQoS]).since(3),
	96:  grows(aUser[EditQoS]).since(3),
	97:  grows(aUser[AssociateQoS]).since(3),
	98:  bounded(aUser[DisassociateQoS]).since(3),
	99:  bounded(aUser[DeleteQoS]).since(3),
	100: grows(aUser[CreateTransfer]).since(3),
	101: bounded(aUser[DeleteTransfer]).since(3),
	102: bounded(aUser[AcceptTransfer]).since(3),
	103: bounded(aUser[DismissFailure]).since(3),
	104: grows(aUser[ImportRecords]).since(3),
	105: bounded(aUser[FinishImport]).since(3),
	106: bounded(theService[ReportChecked]).since(3),
	107: bounded(aUser[OpenImport]).since(3),
	108: bounded(aUser[BeginExport]).since(3),
	109: bounded(aUser[EndExport]).since(3),
	110: bounded(aUser[CancelExport]).since(3),
	111: bounded(theService[AnnounceSteps]).since(3),
	112: bounded(theLeader[AssignStep]).since(3),
	113: bounded(theService[ClaimStep]).since(3),
	114: bounded(theService[ReportServers]).since(3),
	115: bounded(theService[EndStep]).since(3),
	116: bounded(aUser[FollowServers]).since(3),
	117: bounded(aUser[RetryRun]).since(3),
	118: bounded(aUser[SkipStep]).since(3),
	119: bounded(aUser[CancelRun]).since(3),
	120: grows(aUser[RequestDrill]).since(3),
	121: grows(theService[ScheduleDrill]).since(3),
	122: bounded(theService[ReportDrill]).since(3),
	123: bounded(aUser[AbandonDrill]).since(3),
	124: bounded(aUser[SetPromise]).since(3),
	125: bounded(theService[ReportPromise]).since(3),

	126: bounded(theLeader[ExpireRequest]).since(4),
	127: grows(aUser[RescueVolume]).since(4),
	128: bounded(aUser[SettleVolumes]).since(4),
	129: bounded(aUser[ReserveTwin]).since(4),
	130: bounded(theLeader[SetNotifying]).since(4),
	131: bounded(theLeader[StrikeNotices]).since(4),
	132: bounded(theLeader[AdvanceAudit]).since(4),
	133: grows(theService[SaveRecord]).since(4),
	134: bounded(theService[ReportSpace]).since(4),
	135: grows(aUser[CreateVolumeBackup]).since(4),
	136: grows(aUser[ImportVolumeBackup]).since(4),
	137: grows(aUser[EditVolumeBackup]).since(4),
	138: bounded(aUser[ResetVolumeBackup]).since(4),
	139: bounded(aUser[DeleteVolumeBackup]).since(4),
	140: grows(aUser[RestoreVolume]).since(4),
	141: bounded(theService[ReportJob]).since(4),
	142: bounded(aUser[SteerJob]).since(4),
	143: bounded(theService[ReportBackup]).since(4),
	144: grows(aUser[MigrateVolume]).since(4),
	145: bounded(theLeader[AdvanceMigration]).since(4),
	146: bounded(aUser[CompleteMigration]).since(4),
	147: bounded(theLeader[DeleteRemains]).since(4),
	148: grows(aUser[SetEncryption]).since(4),
	149: bounded(aUser[ClearImageCache]).since(4),
	150: bounded(aUser[SetAuto]).since(4),
	151: bounded(aUser[ArmAuto]).since(4),
	152: bounded(theLeader[JudgeAuto]).since(4),
	153: bounded(theExecutor[PromotionProgressed]).since(5),
	154: bounded(theService[ReportDriverMode]).since(5),
	155: bounded(theLeader[TakeOver]).since(5),
	156: bounded(aUser[SetRetention]).since(5),
	157: bounded(aUser[UndeleteVolume]).since(5),
	158: bounded(aUser[PurgeVolume]).since(5),
	159: bounded(theLeader[PurgeExpired]).since(5),
	160: bounded(aUser[DismissFailoverMessages]).since(5),
	161: bounded(theService[ReportBackupStore]).since(5),
	162: bounded(aUser[AdoptBackupStore]).since(5),
	163: bounded(aUser[ResetBackupStore]).since(5),
	164: bounded(theLeader[MoveJob]).since(5),
	165: bounded(aUser[CorrectReplication]).since(5),
	166: grows(aUser[SetVolumeKey]).since(5),
	167: grows(aUser[SetBackupSchedule]).since(5),
	168: bounded(aUser[DeleteBackupSchedule]).since(5),
	169: grows(theLeader[StartScheduledBackup]).since(5),
	170: bounded(theLeader[ExpireBackup]).since(5),
	171: bounded(theLeader[ForgetPurgedKey]).since(5),

	172: grows(aUser[AddGuard]).since(5),
	173: bounded(aUser[SetGuardMode]).since(5),
	174: bounded(aUser[ReadmitGuard]).since(5),
	175: bounded(aUser[RemoveGuard]).since(5),
	176: bounded(theLeader[ReportGuard]).since(5),
	177: bounded(theService[RevokeGuards]).since(5),

	178: bounded(aUser[SetVerification]).since(6),
	179: bounded(aUser[RequestVerification]).since(6),
	180: bounded(theService[ReportVerification]).since(6),
	181: bounded(theService[ReportChangedSnapshots]).since(6),
	182: bounded(theService[SnapshotsDeletedAgain]).since(6),
	183: bounded(theLeader[ReportGuardProblem]).since(6),
	184: bounded(theService[RecordRunningServers]).since(6),
	185: bounded(aUser[AmendRun]).since(6),
	186: bounded(theLeader[AdvanceRetentionClock]).since(6),
	187: bounded(aUser[CancelDelayedChanges]).since(6),
	188: bounded(aUser[UndeleteBackup]).since(6),
	189: bounded(aUser[PurgeBackup]).since(6),
	190: bounded(aUser[SelectDisks]).since(6),
	191: grows(theService[RecordDisks]).since(6),
	192: bounded(theService[LocateDisks]).since(6),
	193: bounded(theService[ConfirmReplicas]).since(7),
	194: bounded(aUser[AcceptVolume]).since(7),
	195: bounded(aUser[RecordWriteAccess]).since(7),
	196: bounded(theService[ReportComparedChanges]).since(7),
	197: bounded(theService[ReportEqualSnapshots]).since(7),
	198: bounded(aUser[StartCompute]).since(7),
	199: bounded(theService[RecordUnselected]).since(7),
	200: bounded(aUser[SetPointPolicy]).since(7),
	201: grows(theService[BeginPoints]).since(7),
	202: bounded(theService[ReportPoints]).since(7),
	203: grows(aUser[RequestRollback]).since(7),
	204: bounded(theService[ReportRollback]).since(7),
	205: bounded(aUser[DiscardKeptWrites]).since(7),
	206: bounded(theExecutor[BeginRollbacks]).since(7),
	207: bounded(theExecutor[StageRollbacks]).since(7),
	208: bounded(aUser[SetDeploymentDefault]).since(7),
	209: grows(aUser[ReplicateDefaultType]).since(7),
	210: grows(theLeader[ReportUses]).since(7),
	211: bounded(aUser[ConfirmVolumes]).since(7),
	212: bounded(theLeader[RecordNodeKey]).since(7),
	213: bounded(aUser[RevokeNodeKeys]).since(7),
	214: bounded(aUser[UnfollowVolume]).since(7),
	215: bounded(theLeader[TransferAtStorage]).since(7),
	216: bounded(aUser[NamePrimary]).since(7),
	217: bounded(theService[ClaimRollbacks]).since(8),
	218: bounded(theService[RenewPoints]).since(8),
	219: bounded(theService[ReportPointPace]).since(8),
	220: bounded(aUser[DiscardHistory]).since(8),
	221: grows(theService[RetainDisk]).since(8),
	222: bounded(theService[ConfirmRetainedDisk]).since(8),
	223: bounded(theService[MeasureRetained]).since(8),
	224: bounded(aUser[DismissOwnerNote]).since(8),
	225: bounded(aUser[RevokeTokens]).since(8),
	226: grows(aUser[SavePoint]).since(8),
	227: bounded(theService[BeginSave]).since(8),
	228: bounded(theService[ReportSave]).since(8),
}

// declaration defines the rules for one type of command. The zero value is the strictest:
// the command is unknown, no node may propose it, and it grows the state.
type declaration struct {
	command reflect.Type
	decode  func(body []byte, format uint8) (Command, error)
	by      func(s *State, cmd Command, p Proposer) error // returns an error if the proposer may not propose the command
	bounded bool

	format    uint8      // the log format that added the command
	additions *additions // by later formats; nil without any
}

func grows[C Command](by func(*State, C, Proposer) error) declaration {
	added := additionsOf(reflect.TypeFor[C](), map[reflect.Type]*additions{})
	return declaration{
		command: reflect.TypeFor[C](), format: 1, additions: added,
		decode: func(body []byte, format uint8) (Command, error) {
			cmd, err := decodeBody[C](body, format)
			if format < newestFormat { //mutant:newer-field-of-an-older-entry
				added.dropNewer(reflect.ValueOf(&cmd), format)
			}
			return cmd, err
		},
		by: func(s *State, cmd Command, p Proposer) error {
			c, _ := cmd.(C) // declared looks declarations up by type
			return by(s, c, p)
		},
	}
}

func bounded[C Command](by func(*State, C, Proposer) error) declaration {
	d := grows(by)
	d.bounded = true
	return d
}

// since says which log format added the command.
func (d declaration) since(format uint8) declaration {
	d.format = format
	return d
}

// kindOf returns the kind of a command, or zero if it is not declared.
func kindOf(cmd Command) Kind {
	t := reflect.TypeOf(cmd)
	return Kind(max(slices.IndexFunc(commands[:], func(d declaration) bool { return d.command == t }), 0)) //nolint:gosec // there are few
}

// declared returns the declaration of k, or the zero declaration if this build does not
// know k.
func declared(k Kind) declaration {
	if int(k) < len(commands) {
		return commands[k]
	}
	return declaration{}
}

// Grows reports whether cmd may add something lasting to the state. When space runs out,
// such commands are rejected first.
func Grows(cmd Command) bool { return !declared(kindOf(cmd)).bounded } //mutant:undeclared-command-uses-the-reserve
