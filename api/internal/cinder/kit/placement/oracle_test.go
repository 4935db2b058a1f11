//go:build placement

package placement_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/api/scheduler/formula"
	"github.com/lockstep-storage/lockstep/fsm"
)

var (
	seed   = flag.Uint64("seed", 1, "of the random cases")
	rounds = flag.Int("rounds", 100, "number of clouds, and a fifth of that of the formulas")
)

// askCinder has the real scheduler judge cases.
func askCinder[T any](t *testing.T, what string, cases any) (answers []T) {
	t.Helper()
	text, err := json.Marshal(cases)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "/usr/bin/python3", "-W", "ignore", "../../../../../scripts/test/cinder/placement/oracle.py", what)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(text), os.Stderr
	out, err := cmd.Output()
	if err := errors.Join(err, json.Unmarshal(out, &answers)); err != nil {
		t.Fatal(err)
	}
	return answers
}

type dice struct{ *rand.Rand }

func pick[T any](d dice, all ...T) T { return all[d.IntN(len(all))] }

func (d dice) formula(depth int) string {
	if depth == 0 {
		return pick(d, strconv.Itoa(d.IntN(4)), strconv.Itoa(d.IntN(200)), fmt.Sprintf("%.2f", d.Float64()*9), "volume.size", "stats.real", "stats.on", "extra.real",
			pick(d, "extra.whole", "extra.text", "stats.missing", "stats.null", "gold", `"gold"`, `'5'`, `""`, "inf", "nan", "notch", "007", "99999999999999999999"))
	}
	sub := func() string { return d.formula(d.IntN(depth)) }
	operator := func() string {
		return pick(d, " ", " ", "") + pick(d, strings.Fields("+ - * / + - * / ^ < <= > >= == != <> and AND && or OR ||")...) + pick(d, " ", " ", "", "\n")
	}
	switch d.IntN(9) {
	case 0:
		return pick(d, "-", "+", "not ", "NOT ", "!") + sub()
	case 1:
		return pick(d, "abs("+sub(), "max("+sub()+", "+sub(), "min ("+sub()+","+sub()+", "+sub()) + ")"
	case 2:
		return sub() + " ? " + sub() + " : " + sub()
	case 3, 4:
		return "(" + sub() + operator() + sub() + ")"
	case 5:
		return sub() + operator() + sub() + operator() + sub()
	}
	return sub() + operator() + sub()
}

func TestFormulasHaveCindersValues(t *testing.T) {
	t.Parallel()
	d := dice{rand.New(rand.NewPCG(*seed, 1))}
	vars := map[string]obj{
		"volume": {"size": int64(7)}, "stats": {"real": 10.75, "on": true, "null": nil}, "extra": {"real": "2.5", "whole": " 1_0", "text": "go'ld"},
	}
	var texts []string
	var ours []any
	for len(texts) < 5**rounds {
		text := d.formula(1 + d.IntN(3))
		if at := d.IntN(len(text)); d.IntN(5) == 0 { // a typing mistake
			text = text[:at] + pick(d, "", " ", ".", "(", ")", ",", "'", "!", "x", "1") + text[at+d.IntN(2):]
		}
		var v formula.Value
		f, err := formula.Parse(text)
		if err == nil {
			v, err = f.Eval(func(scope, name string) any { return vars[scope][name] })
		}
		switch {
		case errors.Is(err, formula.ErrUnsupported): // Cinder may take hours
		case err != nil:
			texts, ours = append(texts, text), append(ours, err)
		default:
			texts, ours = append(texts, text), append(ours, v.Plain())
		}
	}
	kinds := map[string]int{}
	for i, want := range askCinder[struct{ Kind, Text string }](t, "formulas", obj{"variables": vars, "texts": texts}) {
		kinds[want.Kind]++
		var same bool
		switch got := ours[i].(type) {
		case error:
			same = want.Kind == "error"
		case nil:
			same = want.Kind == "list"
		case float64:
			n, _ := strconv.ParseFloat(want.Text, 64)
			same = want.Kind == "number" && (fmt.Sprint(n) == fmt.Sprint(got) || math.Abs(n-got) <= 1e-12*math.Abs(n))
		default:
			same = want.Kind == fmt.Sprintf("%T", got) && want.Text == fmt.Sprint(got)
		}
		if !same {
			t.Errorf("%q: got %v, Cinder has %v", texts[i], ours[i], want)
		}
	}
	if t.Logf("outcomes: %v", kinds); min(kinds["number"], kinds["bool"], kinds["error"]) < len(texts)/10 {
		t.Error("the cases are too much alike")
	}
}

// pool returns a random pool as the log has it, and as a driver of Cinder reports it.
func (d dice) pool(name string) (p fsm.Pool, s fsm.PoolSpace, reported obj) {
	p = fsm.Pool{
		Name: name, Reserved: pick[int64](d, 0, 0, 5, 33, 100), Ratio: pick(d, "1", "1.5", "20", "auto", "auto", "0.5"),
		Capabilities: []fsm.KeyValue{{Key: "disks", Value: pick(d, "ssd", "hdd")}, {Key: "load", Value: pick(d, "9.5", "70")}, {Key: "storage_protocol", Value: pick(d, "iSCSI", "fc", "ceph")}},
		Filter: pick(d, "", "", "", "volume.size < 30", "stats.allocated_capacity_gb < 60", "capabilities.load < 70", `extra.disks != "ssd"`, `stats.storage_protocol == "FC"`,
			"stats.total_capacity_gb > volume.size * 4", "1 +"),
		Goodness: pick(d, "", "50", "100 - capabilities.load", "volume.size < 20", "stats.allocated_capacity_gb", "stats.total_capacity_gb / 3", "volume.size > 9 ? 80 : 150"),
	}
	s = fsm.PoolSpace{Pool: name, Total: fsm.Amount(d.IntN(30000)), Thin: d.IntN(2) == 0}
	s.Free = fsm.Amount(float64(s.Total) * d.Float64())
	s.Provisioned = pick(d, 0, s.Total-s.Free, fsm.Amount(d.IntN(30000)))
	s.Total, s.Free = pick(d, append(slices.Repeat([]fsm.Amount{s.Total}, 20), 0, fsm.AmountUnknown, fsm.AmountInfinite)...), pick(d, append(slices.Repeat([]fsm.Amount{s.Free}, 20), fsm.AmountUnknown, fsm.AmountInfinite)...)
	gib := func(a fsm.Amount) any {
		if word, ok := map[fsm.Amount]string{fsm.AmountUnknown: "unknown", fsm.AmountInfinite: "infinite"}[a]; ok {
			return word
		}
		return float64(a) / 100
	}
	return p, s, obj{
		"pool_name": name, "total_capacity_gb": gib(s.Total), "free_capacity_gb": gib(s.Free), "provisioned_capacity_gb": gib(s.Provisioned),
		"thin_provisioning_support": s.Thin, "reserved_percentage": p.Reserved, "max_over_subscription_ratio": p.Ratio, "filter_function": p.Filter, "goodness_function": p.Goodness,
		"disks": p.Capabilities[0].Value, "load": json.Number(p.Capabilities[1].Value), "storage_protocol": p.Capabilities[2].Value,
	}
}

func (d dice) rules() scheduler.Rules {
	r := scheduler.Rules{Filters: []string{}, Weighers: []string{}, CapacityMultiplier: pick(d, 1, 2.5, -1), AllocatedMultiplier: pick(d, -1, 0.5), NumberMultiplier: pick(d, -1., 3)}
	for _, name := range scheduler.Filters() {
		if name != scheduler.LocalityFilter && d.IntN(5) > 0 {
			r.Filters = append(r.Filters, name)
		}
	}
	for _, name := range scheduler.Weighers() {
		if name != scheduler.ChanceWeigher && d.IntN(2) > 0 {
			r.Weighers = append(r.Weighers, name)
		}
	}
	return pick(d, r, r, scheduler.DefaultRules())
}

type decision struct {
	ID, Zone, Pool string // Pool is where Lockstep has put it, or why nowhere
	Size           int
	Specs, Hints   obj
}

type story struct {
	Rules     scheduler.Rules
	Backends  []obj
	Decisions []decision
}

// story makes a random cloud, and lets it place random volumes.
func (d dice) story(t *testing.T) (s story) {
	t.Helper()
	s.Rules = d.rules()
	c := newCloud(t, func(cfg *api.Config) { cfg.Placement = &s.Rules })
	c.Do(http.MethodPut, "/v3/os-quota-sets/"+apitest.Project, obj{"quota_set": obj{"volumes": -1, "gigabytes": -1}})
	var zones []string
	for _, cluster := range []string{aa, bb} {
		zones = append(zones, pick(d, "east", "west"))
		able := fsm.Abilities{Zones: []fsm.KeyValue{{Key: "default", Value: zones[len(zones)-1]}}}
		var spaces []fsm.PoolSpace
		var reported []obj
		for i := range 1 + d.IntN(4) {
			p, space, stats := d.pool(fmt.Sprint(cluster[:1], i))
			able.Pools, spaces, reported = append(able.Pools, p), append(spaces, space), append(reported, stats)
		}
		c.measure(cluster, able, spaces...)
		s.Backends = append(s.Backends, obj{"host": cluster, "zone": able.Zones[0].Value, "pools": reported})
	}
	ids := []string{nobody}
	for i := range 12 {
		one := decision{Size: 1 + d.IntN(pick(d, 10, 50, 900)), Zone: pick(d, "", "", "", pick(d, zones...)), Specs: obj{}}
		spec := pick(d, fsm.KeyValue{Key: "a:b", Value: "c"}, fsm.KeyValue{Key: "disks", Value: "ssd"}, fsm.KeyValue{Key: "load", Value: "<= 10"},
			fsm.KeyValue{Key: "provisioning:type", Value: pick(d, "thick", "thin")}, fsm.KeyValue{Key: "storage_protocol", Value: "<or> iscsi <or> FC"})
		one.Specs[spec.Key] = spec.Value
		one.Hints = pick(d, obj{}, obj{}, obj{}, obj{"same_host": pick(d, ids...)}, obj{"different_host": []string{pick(d, ids...), pick(d, ids...)}},
			obj{"query": pick(d, `["<", "$allocated_capacity_gb", 20]`, `["not", ["=", "$capabilities.disks", "ssd"]]`, `["and", "$thin_provisioning_support", ["in", "$reserved_percentage", 0, 5]]`)})
		asked := obj{"size": one.Size, "volume_type": c.typed(fmt.Sprint("t", i), spec)}
		if one.Zone != "" {
			asked["availability_zone"] = one.Zone
		}
		one.ID, one.Pool = c.create(asked, one.Hints)
		ids, s.Decisions = append(ids, one.ID), append(s.Decisions, one)
	}
	return s
}

func TestVolumesGoWhereCinderPutsThem(t *testing.T) {
	t.Parallel()
	d := dice{rand.New(rand.NewPCG(*seed, 2))}
	stories := make([]story, *rounds)
	for i := range stories {
		stories[i] = d.story(t)
	}
	outcomes := map[string]int{}
	for i, answers := range askCinder[[]map[string]float64](t, "decisions", stories) {
		for j, weights := range answers { // of the pools that pass
			got := stories[i].Decisions[j]
			weight, passes := weights[got.Pool]
			outcomes[[...]string{"refused", "one pool", "weighed"}[min(2, len(weights))]]++
			if len(weights) == 0 && !strings.Contains(got.Pool, "no backend can take it") || len(weights) > 0 && (!passes || weight < slices.Max(slices.Collect(maps.Values(weights)))-1e-8) {
				t.Errorf("cloud %d, volume %d: got %+v, Cinder has %v\n%+v\n%v", i, j, got, weights, stories[i].Rules, stories[i].Backends)
				break
			}
		}
	}
	if t.Logf("outcomes: %v", outcomes); min(outcomes["refused"], outcomes["weighed"]) < *rounds {
		t.Error("the cases are too much alike")
	}
}
