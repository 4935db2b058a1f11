package fsm_test

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// slot is one field of a command whose size has no natural limit.
type slot struct {
	path string // path of the field, such as CreateVolume.Volume.Metadata[].Key
	leaf string // the Go name of the field, after that of its struct if bounds has both
	list bool
	fill func(cmd reflect.Value, n int) // sets it to n characters or elements
}

// slots returns the fields of a type whose size has no natural limit. At returns the
// value of that type in a command, and creates every value on the way to it.
func slots(t reflect.Type, path, leaf string, at func(reflect.Value) reflect.Value) []slot {
	switch k := t.Kind(); {
	case leaf == "Cause": // has the fields of the refusal around it
		return nil
	case leaf == "Connector", leaf == "Property.Value", leaf == "Remains", leaf == "JobProgress.Note": // counts bytes
		return []slot{{path, leaf, false, func(cmd reflect.Value, n int) {
			at(cmd).SetString(strings.Repeat("ä", n/2) + strings.Repeat("a", n%2))
		}}}
	case k == reflect.String:
		return []slot{{path, leaf, false, func(cmd reflect.Value, n int) { at(cmd).SetString(strings.Repeat("ä", n)) }}}
	case k == reflect.Slice:
		all := []slot{{path, leaf, true, func(cmd reflect.Value, n int) { at(cmd).Set(reflect.MakeSlice(t, n, n)) }}}
		return append(all, slots(t.Elem(), path+"[]", leaf, func(cmd reflect.Value) reflect.Value {
			list := at(cmd)
			list.Set(reflect.MakeSlice(t, 1, 1))
			return list.Index(0)
		})...)
	case k == reflect.Pointer:
		return slots(t.Elem(), path, leaf, func(cmd reflect.Value) reflect.Value {
			p := at(cmd)
			p.Set(reflect.New(t.Elem()))
			return p.Elem()
		})
	case k == reflect.Struct:
		var all []slot
		for i := range t.NumField() {
			name := t.Field(i).Name
			if full := t.Name() + "." + name; bounds()[full] != 0 {
				name = full
			}
			all = append(all, slots(t.Field(i).Type, path+"."+t.Field(i).Name, name, func(cmd reflect.Value) reflect.Value { return at(cmd).Field(i) })...)
		}
		return all
	case k >= reflect.Bool && k <= reflect.Float64, t == reflect.TypeFor[fsm.Hash]():
		return nil
	default: // a kind without a known bound
		return []slot{{path, leaf, true, func(reflect.Value, int) {}}}
	}
}

// bounds lists the fields that may hold something other than 255 characters or 128
// elements. Every other field has these bounds, including new ones.
func bounds() map[string]int {
	return map[string]int{
		"Error": 4096, "Note": 4096, "Args[]": 4096, "ProviderLocation": 4096, "ReplicationDriverData": 4096, "ReplicationExtendedStatus": 4096,
		"ProviderAuth": 4096, "ProviderData": 4096, "InitiatorData": 4096, "Info": fsm.MaxSealed,
		"RequestVerification.Volumes": fsm.MaxVerified, "ReportVerification.Reports": fsm.MaxVerified,
		"ReportChangedSnapshots.Snapshots": fsm.MaxVerified, "VerificationReport.Error": 255,
		"ReportEqualSnapshots.Snapshots": fsm.MaxVerified, "ReportComparedChanges.Exceptions": fsm.MaxVerified,
		"Reference": fsm.MaxReference, "API": 510, "Connector": fsm.MaxConnector,
		"Results": fsm.MaxStagedResults, "Groups": fsm.MaxStagedResults, "Volumes": fsm.MaxStagedResults, "ReportFound.Snapshots": fsm.MaxStagedResults,
		"EndOperation.Snapshots": fsm.MaxGroupVolumes, "Copies": fsm.MaxGroupVolumes, "Capabilities": fsm.MaxCapabilities, "Property.Value": 64 << 10, "Why": 4096,
		"Put": fsm.MaxImportBatch, "ImportRecords.Drop": fsm.MaxImportBatch, "RecordKey.ID": 511, "QoS.Types": 1000, "GroupSnapshot.Snapshots": fsm.MaxGroupVolumes,
		"Initiator.Data": 4096, "Findings": 2000, "Unchecked": 4096,
		"LostHosts": 1000, "With": 1000, "Leave": 1000, "Fenced": 1000, "Offer.Steps": 16, "RunServer.Problem": 1024, "EndStep.Message": 1024,
		"ReportServers.Fault": 1024,
		"ReportDrill.Volumes": fsm.MaxDrillBatch, "Straggler.Why": 255, "Twins": fsm.MaxTwins,
		"AdvanceAudit.From": 512, "AdvanceAudit.To": 512,
		"Owners": fsm.MaxStagedResults, "LostCopy.Reference": 255, "SettleVolumes.Volumes": fsm.MaxSettled,
		"Waits": 4096, "Remains": 16 << 10, "JobProgress.Note": 16 << 10, "BackedUpVolume.Metadata": 1000,
		"Choices": fsm.MaxChoices, "Pools": fsm.MaxPools, "Filter": 4096, "Goodness": 4096,
		"Exceptions": fsm.MaxRecoveryExceptions, "Exempt": 4096, "RecordRunningServers.Servers": fsm.MaxRunningBatch,
		"DiskOwner.Problem": 1024, "LocateDisks.Problem": 1024, "RecordDisks.Disks": fsm.MaxInstanceDisks,
		"RecordUnselected.Instances": fsm.MaxUnselectedOfHost, "DiskSelection.Projects": 1000, "DiskSelection.Property": 511,
		"NewPoint.Volumes": fsm.MaxPointDisks, "SetRollback.Volumes": fsm.MaxPointDisks, "RequestRollback.Volumes": fsm.MaxPointDisks,
		"ReportRollback.Volumes": fsm.MaxPointDisks, "ReportRollback.Problem": 1024, "PointReport.Problem": 1024, "NoPoints": 1024,
		"SavePoint.Volumes": fsm.MaxPointDisks, "ReportSave.Problem": 1024,
		"ReportRollback.Untouched": fsm.MaxPointDisks, "ReportPoints.Reports": 1000, "Renewals": 1000, "Rollbacks": 1000,
		"ReportUses.Volumes": fsm.MaxVolumeUses, "VolumeUse.Servers": 1000, "VolumeUse.Ended": 1000, "ConfirmVolumes.IDs": 1000, "RevokeTokens.IDs": 1000,
		"Silent": 1000, "Add": fsm.MaxGroupVolumes, "Remove": fsm.MaxGroupVolumes, "Limits": fsm.MaxLimits, "Part": fsm.MaxBackupPart,
	}
}

func (s slot) bound() int {
	name := s.leaf
	if strings.HasSuffix(s.path, "[]") { // the elements of a list have their own bound
		name += "[]"
	}
	most, known := bounds()[name]
	switch {
	case s.leaf == "Metadata" && strings.HasPrefix(s.path, "ImportRecords"):
		return 1000
	case strings.Contains(s.path, ".Signature.") && s.leaf != "Hash", s.path == "ReportServers.Servers":
		return 4096
	case s.path == "CompleteMigration.Refused", s.path == "JudgeAuto.Verdict.Checks[].Message":
		return 1024
	case strings.HasPrefix(s.path, "SetAuto.Terms.") && strings.HasSuffix(s.path, "Clusters"), s.path == "JudgeAuto.Verdict.Contacts":
		return 256
	case known:
		return most
	case s.list:
		return 128
	}
	return 255
}

// commands returns an empty command of every kind that the log can hold.
func commands() []fsm.Command {
	var all []fsm.Command
	for kind := range 256 {
		if _, cmd, err := fsm.Decode([]byte{fsm.Format, byte(kind), 0xa0, 0xa0}); err == nil {
			all = append(all, cmd)
		}
	}
	return all
}

// Every text and every list in every command has a bound. Check enforces it before the
// command can enter the log.
func TestEveryFieldHasABound(t *testing.T) {
	t.Parallel()
	seen := 0
	for _, zero := range commands() {
		kind := reflect.TypeOf(zero)
		for _, s := range slots(kind, kind.Name(), "", func(cmd reflect.Value) reflect.Value { return cmd }) {
			seen++
			most := s.bound()
			with := func(n int) error {
				cmd := reflect.New(kind).Elem()
				s.fill(cmd, n)
				command, ok := reflect.TypeAssert[fsm.Command](cmd)
				if !ok {
					t.Fatalf("%s is not a command", kind)
				}
				_, err := fsm.Encode(fsm.Meta{}, command)
				return err
			}
			if err := with(most); err != nil {
				t.Errorf("%s with %d: %v", s.path, most, err)
			}
			err := with(most + 1)
			r, ok := errors.AsType[*fsm.Refusal](err)
			if !ok || r.Code != fsm.ErrInvalid || r.Field == "" {
				t.Errorf("no bound for %s: got %v", s.path, err)
				continue
			}
			for _, want := range []string{r.Field, fmt.Sprint(most + 1), fmt.Sprint(most)} {
				if !strings.Contains(explain.Refusal(r), want) {
					t.Errorf("%s: %q does not contain %q", s.path, explain.Refusal(r), want)
				}
			}
		}
	}
	if seen < 200 {
		t.Errorf("found only %d fields", seen)
	}
}

func TestATooLongFieldIsNamedAsInTheAPI(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 900_000)
	for field, cmd := range map[string]fsm.Command{
		"host_name":      fsm.UpdateAttachment{HostName: long},
		"volume_type":    fsm.CreateVolume{Volume: fsm.Volume{VolumeType: long}},
		"metadata.value": fsm.EditVolume{Edit: fsm.Edit{Metadata: []fsm.KeyValue{{Key: "k", Value: long}}}},
		"targets":        fsm.RegisterService{Targets: []string{long}},
	} {
		r, ok := errors.AsType[*fsm.Refusal](fsm.Check(fsm.Meta{}, cmd))
		if !ok || r.Field != field || explain.Refusal(r) != field+" has 900000 characters, more than 255." || len(r.Value) > 100 {
			t.Errorf("%s: got %+v", field, r)
		}
	}
	if err := fsm.Check(fsm.Meta{Request: long}, fsm.AbortFailover{}); !errors.Is(err, fsm.ErrInvalid) {
		t.Errorf("a long request id: got %v", err)
	}
}

// No quota counts attachments, so a volume may have at most a thousand.
func TestTheAttachmentsOfAVolumeAreBounded(t *testing.T) {
	t.Parallel()
	l := newDeployment(t)
	l.do(fsm.CreateVolume{Volume: fsm.Volume{ID: "many", Size: 1, Host: n1, Multiattach: true}})
	l.finishOps(n1)
	attach := func(i int) fsm.CreateAttachment {
		return fsm.CreateAttachment{Attachment: fsm.Attachment{ID: fmt.Sprint("a", i), VolumeID: "many", Status: fsm.AttachAttached}}
	}
	for i := range 1000 {
		l.do(attach(i))
	}
	l.refused(attach(1000), fsm.ErrOverQuota)
	l.do(fsm.DeleteAttachments{VolumeID: "many", ID: "a0"}, attach(1000))
}
