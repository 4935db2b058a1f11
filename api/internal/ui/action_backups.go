package ui

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Limits of one rescue from backups. A member checks the backups of each volume first.
const (
	maxBackupRescues   = 200
	backupChecksAtOnce = 8
	backupRescueTime   = 10 * time.Minute
)

func proposeBackupRescue(ctx context.Context, c *client.Client, t advice.Task) (proposal, error) {
	all, err := c.PlanBackupRescue(ctx, t.Cluster, client.BackupRescue{})
	if err != nil {
		return proposal{}, err
	}
	due := slices.DeleteFunc(slices.Clone(all), func(f client.Fallback) bool { return !advice.AwaitsRestore(f) })
	if len(due) == 0 {
		return nothingToDo(clusterPath(t.Cluster), "No volume of %s waits for a rescue from its backups.", t.Cluster)
	}

	p := proposal{
		Stakes: []string{"Each backup becomes a new volume of the same project. The original returns blocked, until you delete or accept it."},
		Verb:   "Restore the backups",
		Back:   rescuesPath(t.Cluster),
	}

	if len(due) > maxBackupRescues {
		p.Stakes = append(p.Stakes, fmt.Sprintf("These are the first of %d. Open this form again for the others.", len(due)))
		due = due[:maxBackupRescues]
	}
	if without := len(slices.DeleteFunc(all, func(f client.Fallback) bool { return f.BackupID != "" })); without > 0 {
		p.Stakes = append(p.Stakes, "No restorable backup is known for "+explain.Count(without, "further volume")+".")
	}

	for _, f := range due {
		p.Items = append(p.Items, fmt.Sprintf("%s, with the data of %s UTC", cmp.Or(f.VolumeName, f.VolumeID), f.DataAt.UTC().Format(time.DateTime)))
	}
	p.Question = fmt.Sprintf("Restore the backups of %s of %s?", explain.Count(len(due), "volume"), t.Cluster)

	p.do = func(s submission) error {
		return s.x.Outlast(backupRescueTime, func(func() bool) error { return rescueBackups(s.x.Context(), s, t.Cluster, due) })
	}
	return p, nil
}

// rescueBackups continues after a volume has failed, and names those in the end.
func rescueBackups(ctx context.Context, s submission, cluster string, due []client.Fallback) error {
	problems := make([]string, len(due))
	var group errgroup.Group
	group.SetLimit(backupChecksAtOnce)
	for i, f := range due {
		group.Go(func() error {
			if err := rescueBackup(ctx, s, cluster, f); err != nil {
				problems[i] = cmp.Or(f.VolumeName, f.VolumeID) + ": " + err.Error()
			}
			return nil
		})
	}
	_ = group.Wait() // the errors are in problems

	problems = slices.DeleteFunc(problems, func(text string) bool { return text == "" })
	if len(problems) == 0 {
		return nil
	}
	return objection(http.StatusConflict, "%d of %d restores have begun. %s.", len(due)-len(problems), len(due), strings.Join(problems, "; "))
}

// rescueBackup restores only the backup that the form has shown, because an older one loses more.
func rescueBackup(ctx context.Context, s submission, cluster string, shown client.Fallback) error {
	c, err := s.apiFor(shown.VolumeID)
	if err != nil {
		return err
	}
	asked := client.BackupRescue{VolumeID: shown.VolumeID}
	checked, err := c.PlanBackupRescue(ctx, cluster, asked)
	if err != nil {
		return err
	}
	if len(checked) != 1 || checked[0].BackupID != shown.BackupID {
		return objection(http.StatusConflict, "its backup has not passed the check; to take an older one, type: lockstep volume backup rescue %s --volume %s",
			cluster, shown.VolumeID)
	}
	asked.BackupID = shown.BackupID
	_, err = c.StartBackupRescue(ctx, cluster, asked)
	return err
}
