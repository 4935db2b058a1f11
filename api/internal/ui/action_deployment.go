package ui

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

func proposeDefaultType(ctx context.Context, c *client.Client, _ advice.Task) (proposal, error) {
	now, err := c.DefaultType(ctx)
	if err != nil {
		return proposal{}, err
	}
	if now.Replicated {
		return nothingToDo(root, "The default type %s is replicated.", now.Name)
	}
	return proposal{
		Question: "Replicate new volumes that name no type?",
		Stakes:   []string{"A replicated copy of " + now.Name + " becomes the default type. Existing volumes keep their type."},
		Verb:     "Change the default type",
		Back:     root,
		do: func(s submission) error {
			return s.api.SetDefaultType(ctx, client.DefaultTypeRequest{Replicated: true})
		},
	}, nil
}

// proposeConfirmation leaves out the volumes whose record Nova contradicts. Each needs a decision of its own.
func proposeConfirmation(ctx context.Context, c *client.Client, _ advice.Task) (proposal, error) {
	closed, err := c.UnconfirmedVolumes(ctx)
	if err != nil {
		return proposal{}, err
	}
	status, err := c.Status(ctx)
	if err != nil {
		return proposal{}, err
	}

	var ids, items []string
	for _, v := range closed.Volumes {
		if v.UsedBy == "" && v.NovaInstance == "" {
			ids = append(ids, v.ID)
			items = append(items, fmt.Sprintf("%s, of project %s, attached to %s", cmp.Or(v.Name, v.ID), v.ProjectID, cmp.Or(strings.Join(v.Instances, ", "), "nothing")))
		}
	}

	const decide = "To decide about those that Nova contradicts, type: lockstep state confirm"
	switch {
	case closed.Count == 0:
		return nothingToDo(root, "No volume needs a confirmation.")
	case len(ids) == 0:
		return nothingToDo(root, "No volume can be confirmed here. "+decide)
	}

	p := proposal{
		Question: "Confirm the owner and the use of " + explain.Count(len(ids), "volume") + "?",
		Stakes: []string{
			"First look for transfers and attachments that the state lacks, as in the audit log.",
			"This opens the volumes. A transfer that the state lacks is then undone, and a volume whose attachment it lacks can be attached twice.",
		},
		Items:   items,
		Confirm: status.Deployment,
		Verb:    "Confirm",
		Back:    root,
		unseen:  ids,
		do:      func(s submission) error { return s.api.ConfirmVolumes(ctx, client.Confirmation{Volumes: ids}) },
	}

	if others := closed.Count - len(ids); others > 0 {
		p.Stakes = append(p.Stakes, "This leaves "+explain.Count(others, "volume")+" closed. "+decide)
	}
	return p, nil
}

// proposeReadmission readmits hosts whose message queues an operator has emptied. Letting the guards drain the queues
// takes minutes for each host, so only the command line offers that.
func proposeReadmission(ctx context.Context, c *client.Client, _ advice.Task) (proposal, error) {
	list, err := c.Guards(ctx)
	if err != nil {
		return proposal{}, err
	}

	var hosts []string
	for _, g := range list.Guards {
		if fsm.GuardMode(g.Mode) == fsm.GuardFenced {
			hosts = append(hosts, g.Host)
		}
	}
	if len(hosts) == 0 {
		return nothingToDo(root, "No compute host is fenced.")
	}

	return proposal{
		Question: "Let fenced compute hosts run instances again?",
		Stakes: []string{
			"A request that has waited for a host could start a second guest of a recovered instance. " +
				"So first empty the queues of each host, in a shell: " + explain.PurgeQueues("HOST"),
			"Or let the guards work off the queues, and mark the hosts as up in Nova, with: lockstep failback --guided",
		},
		Fields:  []field{{Name: "host", Label: "Hosts whose queues you have emptied", Options: hosts, Several: true}},
		Confirm: "emptied",
		Verb:    "Readmit",
		Back:    root,
		unseen:  hosts,
		do: func(s submission) error {
			// A failure for one host must not prevent the readmission of the others.
			var first error
			for _, host := range s.Values["host"] {
				c, err := s.apiFor(host)
				if err == nil {
					err = c.ReadmitGuardWithEmptyQueue(ctx, host)
				}
				first = cmp.Or(first, err)
			}
			return first
		},
	}, nil
}

func proposeRemoval(ctx context.Context, c *client.Client, t advice.Task) (proposal, error) {
	const back = root + "/nodes"
	peers, err := c.Peers(ctx)
	if err != nil {
		return proposal{}, err
	}

	i := slices.IndexFunc(peers, func(p client.Peer) bool { return p.ID == t.ID })
	if i < 0 {
		return nothingToDo(back, "There is no node %s.", web.Cut(t.ID))
	}
	if peers[i].Alive {
		return nothingToDo(back, "Node %s still answers. Restart its machine, or power it off, and open this page again.", t.ID)
	}

	return proposal{
		Question: "Remove node " + t.ID + " for good?",
		Stakes: []string{
			"Make sure that its machine is powered off. To add it again, generate new files for it, and empty its data directory.",
		},
		Confirm: t.ID,
		Verb:    "Remove",
		Back:    back,
		do:      func(s submission) error { return s.api.RemovePeer(ctx, t.ID) },
	}, nil
}
