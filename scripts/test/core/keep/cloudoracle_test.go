package keep_test

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// oracle knows the numbers that guests have written, and what Lockstep has told its users. It never reads the state.
type oracle struct {
	writes  int
	authors map[int]string // the project that wrote each number

	clusters map[string]client.Cluster
	volumes  map[string]*cloudVolume
	guests   []*guest
	points   map[string]*toldPoint
	retained map[string]client.DeletedVolume

	formerRoots map[string]string // by the ID of a retained disk: that of its instance's root disk

	keptByOwners    map[string]bool // by the ID of the kept writes
	operatorsOutput []string        // of the commands that have restored or saved a point

	promisesNothingUntil time.Time // points from before may be missing from the history, as the operator was told
}

func newOracle() oracle {
	return oracle{
		authors: map[int]string{}, clusters: map[string]client.Cluster{}, volumes: map[string]*cloudVolume{},
		points: map[string]*toldPoint{}, retained: map[string]client.DeletedVolume{}, formerRoots: map[string]string{},
		keptByOwners: map[string]bool{},
	}
}

// original returns the ID that a disk of a point had in its lifetime.
func (o *oracle) original(id string) string { return cmp.Or(o.formerRoots[id], id) }

// volumeRow is a volume as Cinder's API shows it.
type volumeRow struct {
	ID          string
	Status      string
	Type        string `json:"volume_type"`
	Project     string `json:"os-vol-tenant-attr:tenant_id"`
	NameID      string `json:"os-vol-mig-status-attr:name_id"`
	Host        string `json:"os-vol-host-attr:host"`
	Metadata    map[string]string
	Attachments []attachmentRow
}

type attachmentRow struct {
	ID     string `json:"attachment_id"`
	Server string `json:"server_id"`
}

type cloudVolume struct {
	volumeRow

	instance string    // only for a root disk that Nova keeps. It stands for all that the instance has had.
	contents []version // oldest first
	askedAt  time.Time // when its owner or the operator has asked for other data; zero once the oracle has seen those

	wasGiven           bool // to another project
	hasOffSiteBackup   bool // of a schedule, for its present owner
	isIntactAtLostSite bool // and blocked at the other
}

// version is the number that a volume has had since some time.
type version struct {
	since  time.Time
	number int

	earliest time.Time // a request may have taken effect before the oracle looked
}

func (r *volumeRow) cluster() string {
	service, _, _ := strings.Cut(r.Host, "#")
	return strings.Replace(service, onlyNode, "prod", 1)
}

func (v *cloudVolume) isUsable() bool   { return v.Status == "available" || v.Status == "in-use" }
func (v *cloudVolume) isMirrored() bool { return !strings.HasPrefix(v.Type, "plain") }

// expectChange lets the next look find other data.
func (v *cloudVolume) expectChange() {
	if v.askedAt.IsZero() {
		v.askedAt = time.Now()
	}
}

func (v *cloudVolume) number() int {
	if len(v.contents) == 0 {
		return 0
	}
	return v.contents[len(v.contents)-1].number
}

// numbersBetween returns what the volume has held at any moment of a span.
func (v *cloudVolume) numbersBetween(from, to time.Time) (numbers []int) {
	if len(v.contents) == 0 || !v.contents[0].since.Before(from) {
		numbers = append(numbers, 0)
	}
	for i, c := range v.contents {
		wasReplaced := i+1 < len(v.contents) && v.contents[i+1].since.Before(from)
		if !wasReplaced && !c.earliest.After(to) {
			numbers = append(numbers, c.number)
		}
	}
	return numbers
}

// usableVolumes returns those that pass a test, in the order of their first number.
func (h *cloudHistory) usableVolumes(passes func(*cloudVolume) bool) (found []*cloudVolume) {
	for _, v := range h.volumes {
		if v.isUsable() && len(v.contents) > 0 && passes(v) {
			found = append(found, v)
		}
	}
	slices.SortFunc(found, func(a, b *cloudVolume) int { return a.contents[0].since.Compare(b.contents[0].since) })
	return found
}

func anyVolume(*cloudVolume) bool    { return true }
func isDetached(v *cloudVolume) bool { return v.Status == "available" }

// pathOf returns the file that a guest would open.
func (h *cloudHistory) pathOf(v *cloudVolume) string {
	b := h.backendOf(v.cluster())
	stored := v.ID
	if v.NameID != "" {
		stored = v.NameID
	}
	return filepath.Join(h.disks.path(b.storageAt(h.centreInUse(b))), "volumes", "volume-"+stored)
}

func (h *cloudHistory) write(v *cloudVolume, number int) {
	h.must(writeNumber(h.pathOf(v), number))
	v.contents = append(v.contents, version{since: time.Now(), earliest: time.Now(), number: number})
}

// look reads what users are shown now, and compares it with the bytes and with all earlier promises.
func (h *cloudHistory) look() {
	h.lookAtVolumes()
	h.lookAtRetained()
	h.lookAtPoints()
	if v := oneOf(h, h.usableVolumes(func(v *cloudVolume) bool { return !v.isMirrored() })...); v != nil {
		h.lookAtBackups(v)
	}
	project := oneOf(h, tenants()...)
	h.mustCall(project, "GET /v3/volumes/detail", nil)
	h.mustCall(project, "GET /v3/snapshots/detail", nil)
	h.mustCall(project, "GET /v3/messages", nil)
}

func (h *cloudHistory) lookAtClusters() {
	var listed struct{ Clusters []client.Cluster }
	h.mustCall(operator, "GET /v1/clusters", &listed)
	for _, cl := range listed.Clusters {
		h.clusters[cl.Name] = cl
	}
}

func (h *cloudHistory) lookAtVolumes() {
	h.lookAtClusters()
	var listed struct{ Volumes []volumeRow }
	h.mustCall(operator, "GET /v3/volumes/detail?all_tenants=1", &listed)

	for _, v := range h.volumes {
		if v.instance == "" {
			v.Status = "deleted"
		}
	}
	for _, row := range slices.Backward(listed.Volumes) {
		if h.volumes[row.ID] == nil {
			h.volumes[row.ID] = &cloudVolume{askedAt: h.began}
		}
		v := h.volumes[row.ID]
		v.hasOffSiteBackup = v.hasOffSiteBackup && v.Project == row.Project && v.Type == row.Type
		v.volumeRow = row
		if v.isUsable() {
			h.checkBytes(v)
		}
	}
	for _, g := range h.guests {
		if g.root != nil && g.root.isUsable() {
			h.checkBytes(g.root)
		}
	}
}

// checkBytes requires that a volume has the last write of its own project, unless a request has changed it.
func (h *cloudHistory) checkBytes(v *cloudVolume) {
	number, err := readNumber(h.pathOf(v))
	switch {
	case err != nil:
		h.fail("unreadable: volume %s is %s: %v", v.ID, v.Status, err)
	case number != 0 && h.authors[number] != v.Project:
		h.fail("disclosed: volume %s of %s has write %d of %s", v.ID, v.Project, number, h.authors[number])
	case number != v.number() && v.askedAt.IsZero():
		h.fail("overwritten: volume %s has write %d in place of %d", v.ID, number, v.number())
	case number != v.number() || len(v.contents) == 0:
		<-time.After(time.Millisecond) // so that no two volumes begin at one moment
		v.contents = append(v.contents, version{since: time.Now(), earliest: v.askedAt, number: number})
	}
	v.askedAt = time.Time{}
}

// checkDisclosure requires that an answer to a member has no text and no instance of the other project.
func (h *cloudHistory) checkDisclosure(project, request, answer string) {
	if project == operator {
		return
	}
	for _, private := range []string{secretOf(otherTenant(project)), instancePrefix(otherTenant(project))} {
		if strings.Contains(answer, private) && !strings.Contains(request, private) {
			h.fail("disclosed: %s reads %s in the answer to %s", project, private, request)
		}
	}
}

// lookAtRetained requires that a deleted volume stays until the end that was stated for it.
func (h *cloudHistory) lookAtRetained() {
	var listed struct {
		Volumes []client.DeletedVolume
	}
	h.mustCall(operator, "GET /v1/deleted-volumes", &listed)

	told := h.retained
	h.retained = map[string]client.DeletedVolume{}
	for _, v := range listed.Volumes {
		h.retained[v.ID] = v
	}
	for id, v := range told {
		_, isRetained := h.retained[id]
		if isRetained || h.volumes[id] == nil || h.volumes[id].Status != "deleted" {
			continue
		}
		// Beyond its retention period, a volume stays only for its points, which have promises of their own.
		if h.retainsAll && v.State != "lost" && time.Now().Before(v.DeletedAt.Add(day)) && v.ExpiresAt.After(time.Now()) {
			h.fail("purged: volume %s was %s, and was to stay until %s", id, v.State, v.ExpiresAt)
		}
		h.seen.note("a deleted volume expires")
	}
}

// lookAtBackups requires that a backup counts as off-site only in the other data centre, and that a scheduled one
// stays there, whatever members ask. It returns the restorable ones that do.
func (h *cloudHistory) lookAtBackups(v *cloudVolume) (offSite []client.BackupSummary) {
	var report client.DiskReport
	h.mustCall(operator, "GET /v1/protection/volumes/"+v.ID, &report)

	isScheduled := false
	for _, b := range report.Backups {
		if b.OffSite && b.Store == storeAt(h.centreInUse(h.backendOf(v.cluster()))) {
			h.fail("on site: backup %s counts as off-site in %s, beside its volume %s", b.ID, b.Store, v.ID)
		}
		if b.OffSite && b.Restorable {
			offSite = append(offSite, b)
			isScheduled = isScheduled || b.Schedule != ""
		}
	}

	// A member's deletion only hides a scheduled backup.
	if v.hasOffSiteBackup && !isScheduled {
		var hidden struct{ Backups []client.DeletedBackup }
		h.mustCall(operator, "GET /v1/deleted-backups", &hidden)
		isScheduled = slices.ContainsFunc(hidden.Backups, func(b client.DeletedBackup) bool { return b.VolumeID == v.ID })
	}
	if v.hasOffSiteBackup && !isScheduled {
		h.fail("backups lost: volume %s no longer has a scheduled backup at the other site: %+v", v.ID, report.Backups)
	}
	v.hasOffSiteBackup = isScheduled
	return offSite
}

// messagesAbout returns the texts of the messages that the owner of a volume has about it, newest first.
func (h *cloudHistory) messagesAbout(v *cloudVolume) (texts []string) {
	var listed struct {
		Messages []struct {
			Text string `json:"user_message"`
		}
	}
	h.mustCall(v.Project, "GET /v3/messages?resource_uuid="+cmp.Or(v.instance, v.ID), &listed)
	for _, m := range listed.Messages {
		texts = append(texts, m.Text)
	}
	return texts
}

func (h *cloudHistory) retainedVolumes() []client.DeletedVolume {
	return slices.SortedFunc(maps.Values(h.retained), func(a, b client.DeletedVolume) int { return a.DeletedAt.Compare(b.DeletedAt) })
}
