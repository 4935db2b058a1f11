package program

import (
	"github.com/lockstep-storage/lockstep/cmd/internal/node/drills"
	"github.com/lockstep-storage/lockstep/fsm"
)

// input is what the program of a step reads. Operators' programs rely on these names, and on lists
// that are never null. It has no connection info of a volume, which may hold passwords.
type input struct {
	fenceScope

	Deployment  string        `json:"deployment"`
	Node        string        `json:"node"`
	Run         string        `json:"run"`
	Step        string        `json:"step"`
	When        fsm.StepKind  `json:"when"`
	Attempt     uint64        `json:"attempt"`
	Cluster     string        `json:"cluster"`
	Failover    string        `json:"failover"`
	Forced      bool          `json:"forced"`
	From        string        `json:"from"`
	To          string        `json:"to"`
	Epoch       uint64        `json:"epoch"`
	LostHosts   []string      `json:"lost_hosts"`
	Volumes     []string      `json:"volumes"`
	Attachments []attachment  `json:"attachments"`
	Disks       []disk        `json:"disks,omitempty"`  // only if Nova's own disks are replicated
	Copies      []drills.Copy `json:"copies,omitempty"` // only in a drill
	Twins       []twin        `json:"twins,omitempty"`  // only in a drill that boots servers
}

type twin struct {
	ID      string   `json:"id"`
	Host    string   `json:"host"`
	Server  string   `json:"server"`  // id of the original
	Name    string   `json:"name"`    // of the original
	Volumes []string `json:"volumes"` // whose copies it has open
}

func twinsOf(d *fsm.Drill) (all []twin) {
	for _, t := range d.Twins() {
		one := twin{ID: t.ID, Host: t.Host, Server: t.Server, Name: t.Name}
		for _, disk := range t.Disks {
			one.Volumes = append(one.Volumes, disk.Volume)
		}
		all = append(all, one)
	}
	return all
}

type attachment struct {
	ID     string `json:"id"`
	Volume string `json:"volume"`
	Server string `json:"server"`
	Host   string `json:"host"`
	Stale  bool   `json:"stale"`
}

// disk is a replicated disk that Nova keeps itself. It has no attachment.
type disk struct {
	Volume string `json:"volume"` // as in the list of volumes
	Name   string `json:"name"`   // on the storage
	Server string `json:"server"`
	Host   string `json:"host"`
	Stale  bool   `json:"stale"`
}

func (s Steps) input(task fsm.StepTask, copies []drills.Copy) input {
	state := s.State()
	run, _ := state.Run(task.Run)
	cluster, _ := state.Cluster(run.Cluster)
	in := input{
		Deployment: s.Deployment, Node: s.Node, Run: task.Run, Step: task.Name, When: task.Kind, Attempt: task.Attempt,
		Cluster: run.Cluster, Failover: run.Failover, Forced: run.Mode == fsm.Forced, From: run.From, To: run.Target, Epoch: cluster.Epoch,
		LostHosts: append([]string{}, run.DeadHosts()...), Volumes: []string{}, Attachments: []attachment{}, Copies: copies, Twins: twinsOf(run.Drill),
	}

	attached := func(volume string) {
		for _, a := range state.Attachments(volume) {
			_, stale := state.Stale(&a)
			in.Attachments = append(in.Attachments, attachment{ID: a.ID, Volume: volume, Server: a.Instance, Host: a.HostName, Stale: stale})
		}
	}

	clusters := []string{run.Cluster}
	if run.Auto != nil && task.Kind == fsm.StepFence { // it fences for all
		clusters = run.Auto.Clusters
	}
	for _, name := range clusters {
		for v := range state.ReplicatedVolumes(name) {
			in.Volumes = append(in.Volumes, v.ID)
			attached(v.ID)
			if v.Disk != nil {
				owner := v.Disk.Owner
				in.Disks = append(in.Disks, disk{Volume: v.ID, Name: v.Name, Server: owner.ID, Host: owner.Host, Stale: state.IsDiskStale(&v)})
			}
		}
		for v := range state.UnreplicatedVolumes(name) {
			attached(v.ID)
		}
	}
	return in
}
