package client

import (
	"context"
	"net/http"
	"slices"
	"time"
)

// MaxRescues is the most copies that one request rescues.
const MaxRescues = 1000

// RescueOutcome is what a request has done for one [LostCopy].
type RescueOutcome struct {
	Reference string `json:"reference,omitempty" see:"owner"`                              // only in a [RescueOutcomeList]
	VolumeID  string `json:"volume_id,omitempty" see:"owner" owner:"record" schema:"uuid"` // empty with an Error
	Name      string `json:"name,omitempty" see:"owner"`                                   // of that volume

	// Existing says that an earlier rescue of the copy has made the volume, so this one has made none.
	Existing bool `json:"existing,omitempty" see:"all"`

	Error string `json:"error,omitempty" see:"owner"` // why this copy was not rescued; only in a [RescueOutcomeList]

	// Cause and Subject accompany Error, and are like those of an [Error].
	Cause   string `json:"cause,omitempty" see:"all"`
	Subject string `json:"subject,omitempty" see:"censored"`
}

// RescueCopy starts the rescue of a copy. If the copy is rescued already, only a new name makes a further volume.
func (c *Client) RescueCopy(ctx context.Context, cluster, site string, r RescueRequest) (RescueOutcome, error) {
	return ask[RescueOutcome](ctx, c, request{method: http.MethodPost, path: lostWritesPath(cluster, site), body: r, wait: LostWritesTime})
}

// RescueOutcomeList has an outcome for each copy of a request.
type RescueOutcomeList struct {
	Outcomes []RescueOutcome `json:"outcomes" see:"all"`
}

// RescueBatch asks for a new volume for each of some lost copies.
//
//openapi:request lost_writes_rescues
type RescueBatch struct {
	References []string `json:"references" request:"required,minItems=1,maxItems=1000,minLength=1"`
}

// RescueCopies starts the rescues of some copies at a site. A copy that is refused does not stop the others.
// With an error, it returns the outcomes of the requests that have succeeded. A repeat continues with the rest.
func (c *Client) RescueCopies(ctx context.Context, cluster, site string, references []string) (all []RescueOutcome, err error) {
	for batch := range slices.Chunk(references, MaxRescues) {
		list, err := ask[RescueOutcomeList](ctx, c, request{
			method: http.MethodPost, path: "/v1/clusters/" + segment(cluster) + "/sites/" + segment(site) + "/rescues",
			body: RescueBatch{References: batch}, wait: LostWritesTime,
		})
		if err != nil {
			return all, err
		}
		all = append(all, list.Outcomes...)
	}
	return all, nil
}

// Rescues are the volumes that rescues have created in a cluster since its last switch.
type Rescues struct {
	Copying int `json:"copying" see:"all"`
	Done    int `json:"done" see:"all"`
	Failed  int `json:"failed" see:"all"`

	// Volumes has the first [MaxRescues]: the failed ones, then those that are copying, and in each part the newest first.
	Volumes []RescuedVolume `json:"volumes" see:"all"`
}

// RescuedVolume is one of [Rescues].
type RescuedVolume struct {
	ID         string    `json:"id" see:"id"`
	Name       string    `json:"name" see:"owner"`
	ProjectID  string    `json:"project_id" see:"owner" owner:"project"`
	Size       int64     `json:"size" see:"all"` // GiB
	State      string    `json:"state" see:"all" schema:"rescue_state"`
	Replicated bool      `json:"replicated" see:"all"`
	CreatedAt  time.Time `json:"created_at" see:"all"`
}

// The states of a [RescuedVolume].
//
//openapi:enum rescue_state
const (
	RescueFailed  = "failed"
	RescueCopying = "copying"
	RescueDone    = "done"
)

// Rescues returns how far the rescues of a cluster are, from copies, backups and recovery points.
func (c *Client) Rescues(ctx context.Context, cluster string) (Rescues, error) {
	return ask[Rescues](ctx, c, request{method: http.MethodGet, path: "/v1/clusters/" + segment(cluster) + "/rescues"})
}
