package v1

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/cover"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// diskBatch is how many instances one [DiskQuestion] names.
const diskBatch = 500

// DiskQuestion asks a member of a cluster which disks Nova keeps for some instances at the active site.
type DiskQuestion struct {
	Cluster   string   `json:"cluster"`
	Epoch     uint64   `json:"epoch"`
	Instances []string `json:"instances"`
	Measure   bool     `json:"measure"`
}

// DiskAnswer answers a [DiskQuestion].
type DiskAnswer struct {
	Instances map[string]DiskUsage `json:"instances"` // only those with disks
	Problem   string               `json:"problem"`   // why the driver would replicate no further disk
}

// DiskUsage sums up the disks of one instance. The bytes are those of its unreplicated disks, if they were measured.
type DiskUsage struct {
	Disks       int   `json:"disks"`
	UsedBytes   int64 `json:"used_bytes"`
	SharedBytes int64 `json:"shared_bytes"`
}

// diskPlanner has what the dry run of a selection has read.
type diskPlanner struct {
	cluster   fsm.Cluster
	selection *fsm.DiskSelection
	measure   bool

	unmeasured int // see [client.DiskPlan]

	state     *fsm.State
	instances []instances.Server
	siteOf    map[string]string // by compute host
	recorded  map[string]client.InstanceDisks
	found     DiskAnswer
}

// planDisks answers GET and POST /v1/clusters/{name}/disks/plan.
func (h *Handlers) planDisks(x *web.Exchange) (any, error) {
	p := &diskPlanner{recorded: map[string]client.InstanceDisks{}, found: DiskAnswer{Instances: map[string]DiskUsage{}}}
	err := x.Within(h.Timeout, func() error {
		if err := p.readRequest(x, h); err != nil {
			return err
		}
		return p.readMeasurements(x, h)
	})
	if err != nil {
		return nil, err
	}
	if h.Compute == nil {
		return nil, noNova()
	}

	ctx, cancel := context.WithTimeout(x.Context(), client.ServerListTime)
	defer cancel()
	if err := p.readNova(ctx, h.Compute, x.State); err != nil {
		return nil, novaFault("list the instances", err)
	}
	if err := p.checkProjects(); err != nil {
		return nil, err
	}
	if err := p.readStorage(ctx, h.Disks); err != nil {
		return nil, err
	}

	return p.plan(), nil
}

// askedSelection reads the query, or the body of a POST. The most projects that are allowed do not fit into a URL.
func (h *Handlers) askedSelection(x *web.Exchange) (asked client.DiskSelection, err error) {
	if x.Request.Method == http.MethodPost {
		err = x.Decode(h.schemas, "disks_select", &asked)
		return asked, err
	}
	all, err := x.Flag("all")
	if err != nil {
		return asked, err
	}
	rate, err := strconv.ParseInt(cmp.Or(x.Query.Get("rate"), "0"), 10, 64)
	if err != nil {
		return asked, web.FieldFault("rate", web.Cut(x.Query.Get("rate")), "rate must be a number of bytes per second.")
	}
	return client.DiskSelection{All: all, Projects: x.Query["projects"], Property: x.Query.Get("property"), Rate: rate}, nil
}

// readRequest refuses what the log would refuse.
func (p *diskPlanner) readRequest(x *web.Exchange, h *Handlers) error {
	asked, selectionErr := h.askedSelection(x)
	measure, costErr := x.Flag("cost")
	if err := cmp.Or(selectionErr, costErr); err != nil {
		return err
	}
	cmd, err := selectionCommand(x, asked)
	if err != nil {
		return err
	}
	p.cluster, _ = x.State.Cluster(cmd.Cluster)
	p.selection = &cmd.Selection
	p.measure = measure
	for _, in := range cover.DiskOwners(x.State, cmd.Cluster) {
		p.recorded[in.ID] = in
	}
	return cmd.Check(x.State)
}

func (p *diskPlanner) readMeasurements(x *web.Exchange, h *Handlers) error {
	census, err := h.census(x)
	if err != nil {
		return err
	}
	p.unmeasured = census.UnmeasuredInstances(p.cluster.Name)
	return nil
}

func (p *diskPlanner) readNova(ctx context.Context, nova instances.Compute, state *fsm.State) error {
	hosts, err := instances.AskHosts(ctx, nova)
	if err != nil {
		return err
	}
	p.state = state
	p.siteOf = hosts.SitesOfHosts(state, p.cluster.Name)
	property, _, _ := strings.Cut(p.selection.Property, "=")
	listed, err := instances.ListServers(ctx, nova, property)
	p.instances = slices.DeleteFunc(listed, func(s instances.Server) bool {
		records := state.DisksOf(s.ID)
		isInOtherCluster := len(records) > 0 && records[0].ClusterName() != p.cluster.Name
		return s.State == instances.Deleted || isInOtherCluster
	})
	return err
}

func (p *diskPlanner) readStorage(ctx context.Context, ask func(context.Context, DiskQuestion) (DiskAnswer, error)) error {
	var selected []string
	for _, s := range p.instances {
		if p.selection.Selects(s.Project, s.Metadata) {
			selected = append(selected, s.ID)
		}
	}
	for batch := range slices.Chunk(selected, diskBatch) {
		answer, err := ask(ctx, DiskQuestion{Cluster: p.cluster.Name, Epoch: p.cluster.Epoch, Instances: batch, Measure: p.measure})
		if err != nil {
			return err
		}
		p.found.Problem = answer.Problem
		maps.Copy(p.found.Instances, answer.Instances)
	}
	return nil
}

func (p *diskPlanner) plan() client.DiskPlan {
	plan := client.DiskPlan{
		Cluster: p.cluster.Name, Selection: cover.DiskSelection(p.selection), Instances: []client.PlannedDisks{},
		Problem: p.found.Problem, Warnings: p.warnings(), Unmeasured: p.unmeasured,
	}

	var total DiskUsage
	counts := map[string]int{}
	for i := range p.instances {
		s := &p.instances[i]
		row := client.PlannedDisks{ID: s.ID, Name: s.Name, Project: s.Project, Host: s.Host, Change: p.changeOf(s)}
		if row.Change == "" {
			continue
		}
		counts[row.Change]++
		row.Problem = p.problemOf(s, row.Change)
		if row.Problem != "" {
			plan.Problems++
		}
		if row.Change == client.DisksStart {
			usage := p.found.Instances[s.ID]
			row.Cost = p.costOf(usage)
			total.UsedBytes += usage.UsedBytes
			total.SharedBytes += usage.SharedBytes
		}
		plan.Instances = append(plan.Instances, row)
	}

	plan.Start = counts[client.DisksStart]
	plan.Keep = counts[client.DisksKeep]
	plan.Stop = counts[client.DisksStop]
	plan.Cost = p.costOf(total)

	// List the instances with problems first, so that the limit on rows cuts them off last.
	place := func(row client.PlannedDisks) int {
		if row.Problem != "" {
			return -1
		}
		return slices.Index([]string{client.DisksStop, client.DisksStart, client.DisksKeep}, row.Change)
	}
	slices.SortFunc(plan.Instances, func(a, b client.PlannedDisks) int {
		return cmp.Or(place(a)-place(b), cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	plan.Instances = plan.Instances[:min(len(plan.Instances), cover.MaxDiskOwners)]
	return plan
}

// changeOf returns what the selection means for an instance, or "" if nothing.
func (p *diskPlanner) changeOf(s *instances.Server) string {
	recorded, isRecorded := p.recorded[s.ID]
	isSelected := p.selection.Selects(s.Project, s.Metadata)
	found := p.found.Instances[s.ID].Disks
	switch {
	case !isSelected && isRecorded:
		return client.DisksStop
	case !isSelected, found == 0 && !isRecorded:
		return ""
	case recorded.Stage == client.DisksReplicated && recorded.Problem == "" && len(recorded.Disks) == found:
		return client.DisksKeep
	}
	return client.DisksStart
}

// problemOf returns why a change will not end by itself, or "".
func (p *diskPlanner) problemOf(s *instances.Server, change string) string {
	recorded, isRecorded := p.recorded[s.ID]
	switch {
	case change == client.DisksKeep, s.Task != "", s.State == "building":
		return ""
	case change == client.DisksStart && recorded.Problem != "":
		return recorded.Problem
	case !s.IsIdle():
		return "the instance has the status " + s.Status + " in Nova: repair or delete it"
	case p.siteOf[s.Host] == "":
		return "compute host " + s.Host + " is not at exactly one site of the cluster: check compute_hosts of the backend"
	case p.siteOf[s.Host] != p.cluster.ActiveBackendID:
		naming := explain.NamingOf(p.state, p.cluster.Name)
		return fmt.Sprintf("compute host %s is at %s, but the active site is %s: move the instance there, or run `lockstep instances recover`",
			s.Host, naming.SiteName(p.siteOf[s.Host]), naming.SiteName(p.cluster.ActiveBackendID))
	case change == client.DisksStop || isRecorded:
		return ""
	case p.found.Instances[s.ID].Disks > fsm.MaxInstanceDisks:
		return fmt.Sprintf("the instance has more than %d disks: recreate it with volumes", fsm.MaxInstanceDisks)
	}
	return p.found.Problem
}

func (p *diskPlanner) costOf(usage DiskUsage) *client.DiskCost {
	if !p.measure {
		return nil
	}
	rate := p.selection.FlattenRate()
	seconds := (usage.SharedBytes + rate - 1) / rate
	return &client.DiskCost{FlattenBytes: usage.SharedBytes, TargetBytes: usage.UsedBytes, FlattenTime: (time.Duration(seconds) * time.Second).String()}
}

// keystoneID matches the forms of a project's ID.
var keystoneID = regexp.MustCompile(`^(?i:[0-9a-f]{32}|[0-9a-f]{64}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})$`)

// checkProjects refuses the name of a project, which would select nothing. A project that is selected already may stay.
func (p *diskPlanner) checkProjects() error {
	present := cover.DiskSelection(p.cluster.Disks).Projects
	for _, project := range p.emptyProjects() {
		if !keystoneID.MatchString(project) && !slices.Contains(present, project) {
			return web.FieldFault("projects", web.Cut(project), fmt.Sprintf(
				"project %q has no instance, and does not look like an ID: give the ID that `openstack project list` shows", web.Cut(project)))
		}
	}
	return nil
}

// emptyProjects returns the selected projects that have no instance.
func (p *diskPlanner) emptyProjects() []string {
	hasInstances := map[string]bool{}
	for _, s := range p.instances {
		hasInstances[s.Project] = true
	}
	return slices.DeleteFunc(slices.Clone(p.selection.Projects), func(project string) bool { return hasInstances[project] })
}

// warnings names the conditions that select no instance, and the selected instances whose disks are not in the pool.
func (p *diskPlanner) warnings() (all []string) {
	if outside := p.outsideOfPool(); len(outside) > 0 {
		const named = 5
		all = append(all, fmt.Sprintf("nova_pool has no disk of %s with local disks, such as %s, so these stay unprotected: "+
			"check images_type and images_rbd_pool on their compute hosts, or move their disks to volumes",
			explain.Count(len(outside), "selected instance"), strings.Join(outside[:min(len(outside), named)], ", ")))
	}
	for _, project := range p.emptyProjects() {
		all = append(all, fmt.Sprintf("project %q has no instance: check its ID with `openstack project list`", web.Cut(project)))
	}
	byProperty := &fsm.DiskSelection{Property: p.selection.Property}
	hasProperty := func(s instances.Server) bool { return byProperty.Selects(s.Project, s.Metadata) }
	if byProperty.SelectsAny() && !slices.ContainsFunc(p.instances, hasProperty) {
		all = append(all, fmt.Sprintf("no instance has the property %q: check it, or set it with `openstack server set --property`", web.Cut(byProperty.Property)))
	}
	return all
}

// outsideOfPool names the selected instances with a local disk that Nova's pool at the active site lacks.
func (p *diskPlanner) outsideOfPool() (names []string) {
	for i := range p.instances {
		s := &p.instances[i]
		isOmitted := p.selection.Selects(s.Project, s.Metadata) && p.changeOf(s) == ""
		if isOmitted && s.Host != "" && s.IsIdle() && s.HasLocalDisk(p.state) {
			names = append(names, fmt.Sprintf("%s on %s", s.ID, s.Host))
		}
	}
	return names
}
