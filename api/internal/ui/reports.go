package ui

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// report makes the sections that the pages of a volume and of an instance share.
type report struct {
	disks  []client.DiskReport
	unread []client.UnreadPart

	// ofInstance makes each row name its disk.
	ofInstance bool
}

// section returns one that says so if some of its parts could not be read. Then it does not claim to be empty.
func (r report) section(id, title, empty string, parts ...string) section {
	s := section{ID: id, Title: title, Empty: empty}
	for _, part := range parts {
		if why := advice.Unread(r.unread, part); why != "" {
			s.Empty = ""
			s.Problems = append(s.Problems, "Not everything could be read: "+why+".")
		}
	}
	return s
}

// about returns the name of a row that belongs to a disk.
func (r report) about(disk *client.DiskReport, name string) string {
	if r.ofInstance {
		return cmp.Or(disk.Name, disk.ID) + ": " + name
	}
	return name
}

func (r report) attachments() section {
	var rows []item
	for _, disk := range r.disks {
		for _, a := range disk.Attachments {
			row := item{Say: advice.Attachment(disk.Naming, a), Name: "a consumer other than Nova", Note: attachedAt(a)}
			if a.Instance != "" {
				row.Name = cmp.Or(a.InstanceName, a.Instance)
				row.Link = instancePath(a.Instance)
			}
			if a.InstanceName != "" {
				row.Detail = a.Instance
			}
			rows = append(rows, row)
		}
	}
	return r.section("attachments", "Attachments", "The volume is not attached.", client.PartAttachments, client.PartNova).filled(rows, openRows)
}

func attachedAt(a client.DiskAttachment) string {
	text := "host " + cmp.Or(a.Host, "unknown")
	if a.Device != "" {
		text = a.Device + " on " + text
	}
	return text
}

func (r report) diskList() section {
	var rows []item
	for _, disk := range r.disks {
		row := item{Say: advice.Disk(disk.VolumeProtection), Name: cmp.Or(disk.Name, disk.ID), Detail: fmt.Sprintf("%d GiB in %s", disk.Size, disk.Cluster)}
		var notes []string
		if disk.Instance == "" {
			row.Link = volumePath(disk.ID)
		} else {
			notes = append(notes, "a disk that Nova keeps itself")
		}
		for _, a := range disk.Attachments {
			notes = append(notes, attachedAt(a)+", "+advice.Attachment(disk.Naming, a).More)
		}
		row.Note = strings.Join(notes, "; ")
		rows = append(rows, row)
	}
	s := r.section("disks", "Disks", "It has no volume of Lockstep, and no disk that Lockstep replicates.", client.PartDisks, client.PartAttachments)
	return s.filled(urgentItemsFirst(rows), 2*openRows)
}

func (r report) replicas() section {
	var rows []item
	for _, disk := range r.disks {
		for _, replica := range disk.Replicas {
			rows = append(rows, item{
				Say: advice.Replica(replica), Name: r.about(&disk, disk.SiteLabel(replica.Site)), Note: advice.ReplicaVerification(replica),
			})
		}
	}
	return r.section("replicas", "Replicas", "There is no replica.", client.PartDisks).filled(urgentItemsFirst(rows), openRows)
}

// drills begins with the failures that no later drill has cleared.
func (r report) drills(testInstances []client.DrillFinding) section {
	var failed []item
	var others []datedItem
	add := func(findings []client.DrillFinding, name func(moment string) string) {
		last, _ := advice.LastDrill(findings)
		for _, f := range findings {
			row := item{Say: advice.DrillFinding(f), Name: name(moment(f.At)), Link: drillPath(f.Drill), Detail: "at " + f.SiteName(f.Site)}
			if f == last && f.Problem != "" {
				failed = append(failed, row)
			} else {
				others = append(others, datedItem{f.At, row})
			}
		}
	}
	add(testInstances, func(moment string) string { return "test instance: " + moment })
	for _, disk := range r.disks {
		add(disk.Drills, func(moment string) string { return r.about(&disk, moment) })
	}
	s := r.section("drills", "Drills", "No recent drill has tested it.", client.PartDrills, client.PartDisks)
	return s.filled(append(failed, newestFirst(others)...), openRows)
}

type datedItem struct {
	at  time.Time
	row item
}

func newestFirst(all []datedItem) (rows []item) {
	slices.SortStableFunc(all, func(a, b datedItem) int { return b.at.Compare(a.at) })
	for _, one := range all {
		rows = append(rows, one.row)
	}
	return rows
}

func moment(t time.Time) string {
	if t.IsZero() {
		return "at an unknown time"
	}
	return t.UTC().Format(time.DateTime) + " UTC"
}
