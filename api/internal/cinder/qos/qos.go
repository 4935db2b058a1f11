package qos

import (
	"cmp"
	"iter"
	"net/http"
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

func missing(id string) error { return web.NewFault(http.StatusNotFound, "No such QoS spec %s.", id) }

func find(x *kit.Exchange, id string) (fsm.QoS, error) {
	if err := x.EnsureFresh(); err != nil {
		return fsm.QoS{}, err
	}
	q, ok := x.State.QoS(id)
	if !ok {
		return q, missing(id)
	}
	return q, nil
}

func row(q *fsm.QoS) any {
	return map[string]any{"id": q.ID, "name": q.Name, "consumer": q.Consumer, "specs": kit.Metadata(q.Specs)}
}

// list answers GET qos-specs, newest first.
func list(x *kit.Exchange) error {
	p, err := x.UncountedPage()
	if err != nil {
		return err
	}
	delete(p.Filters, "project_id") // they belong to no project

	return kit.List(x, p, kit.Lister[fsm.QoS]{
		Noun: "qos_specs", Get: x.State.QoS, Missing: missing, Row: row, Open: []string{"id", "name", "consumer"},
		Rows: func(before uint64) iter.Seq[fsm.QoS] {
			all := slices.SortedFunc(x.State.AllQoS(), func(a, b fsm.QoS) int { return cmp.Compare(b.Index, a.Index) })
			return slices.Values(slices.DeleteFunc(all, func(q fsm.QoS) bool { return before != 0 && q.Index >= before }))
		},
		ID:    func(q fsm.QoS) string { return q.ID },
		Index: func(q fsm.QoS) uint64 { return q.Index },
		Filters: map[string]func(fsm.QoS) any{
			"id":       func(q fsm.QoS) any { return q.ID },
			"name":     func(q fsm.QoS) any { return q.Name },
			"consumer": func(q fsm.QoS) any { return string(q.Consumer) },
		},
		Sorts: map[string]func(a, b fsm.QoS) int{
			"name":       func(a, b fsm.QoS) int { return fsm.CompareText(a.Name, b.Name) },
			"updated_at": func(a, b fsm.QoS) int { return cmp.Compare(a.UpdatedAt, b.UpdatedAt) },
		},
	})
}

// show answers GET qos-specs/{id}.
func show(x *kit.Exchange) error { return answer(x, x.Param("id")) }

func answer(x *kit.Exchange, id string) error {
	q, err := find(x, id)
	if err != nil {
		return err
	}
	return x.JSON(http.StatusOK, map[string]any{"qos_specs": row(&q), "links": x.Links("qos-specs", id)})
}

// split separates the consumer from the specs, among which Cinder's requests have it.
func split(asked web.Object) (fsm.Consumer, []fsm.KeyValue) {
	specs := slices.DeleteFunc(kit.Pairs(asked), func(kv fsm.KeyValue) bool { return kv.Key == "consumer" })
	return fsm.Consumer(asked.Text("consumer")), specs
}

// create answers POST qos-specs.
func create(x *kit.Exchange) error {
	body, err := x.Valid("qos_create")
	if err != nil {
		return err
	}
	asked := body.Sub("qos_specs")
	cmd := fsm.CreateQoS{ID: x.NewID("qos"), Name: kit.Described(asked, "name")}
	delete(asked, "name")
	cmd.Consumer, cmd.Specs = split(asked)
	if err := x.Commit(cmd.ID, cmd); err != nil {
		return err
	}
	return answer(x, cmd.ID)
}

// setKeys answers PUT qos-specs/{id}.
func setKeys(x *kit.Exchange) error {
	body, err := x.Valid("qos_set")
	if err != nil {
		return err
	}
	q, err := find(x, x.Param("id"))
	if err != nil {
		return err
	}
	cmd := fsm.EditQoS{ID: q.ID}
	cmd.Consumer, cmd.Set = split(body.Sub("qos_specs"))
	if err := x.Commit(cmd.ID, cmd); err != nil {
		return err
	}
	return x.JSON(http.StatusOK, body)
}

// deleteKeys answers PUT qos-specs/{id}/delete_keys.
func deleteKeys(x *kit.Exchange) error {
	body, err := x.Valid("qos_unset")
	if err != nil {
		return err
	}
	return change(x, fsm.EditQoS{ID: x.Param("id"), Drop: body.Texts("keys")})
}

// remove answers DELETE qos-specs/{id}.
func remove(x *kit.Exchange) error {
	force, err := web.ParseBool("force", cmp.Or(x.Query.Get("force"), "false"))
	if err != nil {
		return err
	}
	return change(x, fsm.DeleteQoS{ID: x.Param("id"), Force: force})
}

// change commits a command, and answers without a body.
func change(x *kit.Exchange, cmd fsm.Command) error {
	if x.Request.Method == http.MethodHead { // Cinder changes associations with GET, but HEAD must stay harmless
		return web.NewFault(http.StatusNotFound, web.MsgNoResource)
	}
	q, err := find(x, x.Param("id"))
	if err != nil {
		return err
	}
	if err := x.Commit(q.ID, cmd); err != nil {
		return kit.Prefixed(err, map[fsm.Reason]string{fsm.QoSInUse: "", fsm.VolumeTypeHasQoS: "Invalid volume type: "})
	}
	x.Empty(http.StatusAccepted, web.TypeHTML)
	return nil
}
