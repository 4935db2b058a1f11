//go:build policy

package auth_test

import (
	_ "embed"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/auth"
)

var (
	firstSeed = flag.Uint64("first", 1, "seed of the first random set of files")
	worlds    = flag.Uint64("worlds", 40, "random sets of files")
)

//go:embed cinder.txt
var cinderTable string

// oracle is a real Cinder with oslo.policy.
type oracle struct {
	in       *json.Encoder
	out      *json.Decoder
	defaults []struct{ Name, Rule, Old string }
}

func startOracle(t *testing.T) *oracle {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "/usr/bin/python3", "testdata/oracle.py")
	cmd.Stderr = os.Stderr
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	o := &oracle{in: json.NewEncoder(in), out: json.NewDecoder(out)}
	if err := o.out.Decode(&o.defaults); err != nil {
		t.Fatal(err)
	}
	return o
}

// asker is a caller with the questions about it.
type asker struct {
	Token   obj   `json:"token"`
	Service obj   `json:"service"`
	Asks    []ask `json:"asks"`

	stock bool // it has a project, and Keystone's usual roles
}

type ask struct {
	Policy string `json:"policy"`
	Target obj    `json:"target"`

	ours bool
}

func (o *oracle) ask(t *testing.T, files auth.PolicyFiles, callers []asker) (answers [][]bool) {
	t.Helper()
	err := o.in.Encode(obj{"policy_file": files.File, "policy_dirs": files.Dirs, "enforce_new_defaults": !files.OldDefaults, "callers": callers})
	if err == nil {
		err = o.out.Decode(&answers)
	}
	if err != nil {
		t.Fatal(err)
	}
	return answers
}

// dice makes random rules and callers.
type dice struct{ *rand.Rand }

func pick[T any](d dice, from ...T) T { return from[d.IntN(len(from))] }

func (d dice) check(helpers []string) string {
	if len(helpers) > 0 && d.IntN(4) == 0 {
		return "rule:" + pick(d, helpers...)
	}
	if d.IntN(2) == 0 {
		return "role:" + pick(d, "admin", "member", "reader", "Storage", "STORAGE", "audit:or", "%(project_id)s", "50%%")
	}
	return pick(d, "@", "!", "project_id:%(project_id)s", "user_id:%(user_id)s", "domain_id:%(domain_id)s", "project_id:p1", "project_id:None",
		"is_admin:True", "is_admin:False", "is_admin:None", "is_admin:true", "is_admin_project:True", "is_admin_project:False",
		"system_scope:all", "system_scope:None", "system:all", "system:None", "domain_id:d1", "domain_id:None", "user_domain_id:d1", "project_domain_id:d2",
		"roles:Storage", "roles:storage", "service_roles:service", "service_user_id:nova", "service_project_id:None", "service_user_domain_id:d1",
		"'p1':%(project_id)s", `"u2":%(user_id)s`, "True:True", "7:7", "None:%(project_id)s", "'p1-u1':%(project_id)s-%(user_id)s",
		"project_name:p1", "group:nobody", "token.user.id:u1", "user_id:")
}

func (d dice) rule(helpers []string, depth int) string {
	switch n := d.IntN(7); {
	case depth == 0 || n == 0:
		return d.check(helpers)
	case n == 1:
		return pick(d, "not ", "NOT ") + d.rule(helpers, depth-1)
	case n == 2:
		return pick(d, "(", "( ") + d.rule(helpers, depth-1) + pick(d, ")", " )")
	}
	return d.rule(helpers, depth-1) + pick(d, " and ", " or ", " AND ", "  Or\t") + d.rule(helpers, depth-1)
}

func (d dice) value(helpers []string) any {
	if d.IntN(5) > 0 {
		return pick(d, d.rule(helpers, 3), d.rule(helpers, 4), d.check(helpers), d.check(helpers), "")
	}
	lists := []any{}
	for range d.IntN(3) {
		lists = append(lists, pick[any](d, d.check(helpers), []string{d.check(helpers), d.check(helpers)}, []string{}))
	}
	return lists
}

// file returns rules in YAML or JSON. A rule refers only to those before it, so there is no cycle.
func (d dice) file(o *oracle) []byte {
	names := []string{"default", "mine", "context_is_admin", "yours", "admin_api", "admin_or_owner", "xena_system_admin_or_project_reader", "xena_system_admin_or_project_member"}
	rules := obj{"unused": "@"}
	for i, name := range names {
		if d.IntN(3) == 0 {
			rules[name] = d.value(names[:i])
		}
	}
	names = append(names, "undefined", "group:update_group_snapshot", "system_or_domain_or_project_admin")
	for range d.IntN(40) {
		switch p := pick(d, o.defaults...); {
		case !strings.Contains(p.Name, ":") || p.Name == "group:update_group_snapshot":
		case p.Old == "" || p.Old == p.Name || d.IntN(3) == 0:
			rules[p.Name] = d.value(names)
		default:
			rules[p.Old] = d.value(names)
		}
	}
	text, _ := json.Marshal(rules)
	if d.IntN(2) == 0 {
		return text
	}
	return yamlOf(rules)
}

func (d dice) caller() asker {
	roles := pick(d, []string{"admin", "member", "reader"}, []string{"member", "reader"}, []string{"reader"})
	a, token := asker{stock: d.IntN(2) == 0}, obj{"project": obj{"id": pick(d, "p1", "p2"), "name": "p1", "domain": obj{"id": pick(d, "d1", "d2"), "name": "d"}}}
	if !a.stock {
		roles = []string{pick(d, "Admin", "member", "reader", "Storage"), pick(d, "Storage", "audit:or", "P1", "50%")}
		token = pick(d, token, token, obj{"system": obj{"all": true}}, obj{"domain": obj{"id": pick(d, "d1", "d2"), "name": "d"}})
	}
	if d.IntN(3) == 0 {
		token["is_admin_project"] = d.IntN(2) == 0
	}
	a.Token = described(pick(d, "u1", "u2"), token, roles...)
	if d.IntN(3) == 0 {
		a.Service = described("nova", obj{"project": obj{"id": "services", "name": "s", "domain": obj{"id": "d1", "name": "d"}}}, "service")
	}
	return a
}

// ownDefault reports whether Lockstep's default differs on purpose, as docs/reference/policy.md says.
func ownDefault(p auth.Applied) bool {
	switch p.Policy {
	case "group:enable_replication", "group:disable_replication", "group:failover_replication":
		return p.From == "" || strings.HasPrefix(p.Rule, "([admin] and")
	case "group:list_replication_targets", "volume_extension:volume_type_access":
		return p.From == "" && strings.HasPrefix(p.Rule, "[")
	}
	return false
}

// compare asks both about each policy, for some callers and records.
func compare(t *testing.T, o *oracle, d dice, files auth.PolicyFiles) (asked, allowed int) {
	t.Helper()
	policies, err := auth.LoadPolicies(files, os.ReadFile)
	if err != nil {
		t.Fatal(err)
	}
	callers := make([]asker, 8)
	for i := range callers {
		c := d.caller()
		rights := policies.RightsOf(identified(t, c.Token, c.Service))
		for _, p := range policies.Applied() {
			ofCinder := slices.ContainsFunc(o.defaults, func(r struct{ Name, Rule, Old string }) bool { return r.Name == p.Policy })
			if mapped := p.From == "" && strings.HasPrefix(p.Rule, "["); !ofCinder || ownDefault(p) || mapped && !c.stock {
				continue
			}
			q, record := ask{Policy: p.Policy}, rights.Own()
			if strings.Contains(cinderTable, "\n"+p.Policy+" | record ") {
				record = auth.Target{Project: pick(d, "p1", "p2"), User: pick(d, "u1", "u2", "")}
				if q.Target = (obj{"project_id": record.Project}); record.User != "" {
					q.Target["user_id"] = record.User
				}
			}
			q.ours = rights.Allows(p.Policy, record)
			c.Asks = append(c.Asks, q)
		}
		c.Asks = append([]ask{}, c.Asks...)
		callers[i] = c
	}
	for i, answers := range o.ask(t, files, callers) {
		for j, theirs := range answers {
			if q := callers[i].Asks[j]; q.ours != theirs {
				t.Fatalf("%s on %v by %v with %v: oslo.policy says %t\n%s", q.Policy, q.Target, callers[i].Token, callers[i].Service, theirs, contents(files))
			}
			if asked++; theirs {
				allowed++
			}
		}
	}
	return asked, allowed
}

func contents(files auth.PolicyFiles) string {
	text := fmt.Sprintln("old defaults:", files.OldDefaults)
	paths, _ := files.Paths()
	for _, path := range paths {
		content, _ := os.ReadFile(path)
		text += fmt.Sprintf("# %s\n%s\n", path, content)
	}
	return text
}

// The parts take turns at one oracle, which is slow to start.
func TestOsloDecidesAlike(t *testing.T) {
	t.Parallel()
	o := startOracle(t)
	for name, part := range map[string]func(*testing.T, *oracle){"files": randomFiles, "defaults": cindersDefaults, "words": randomWords} {
		t.Run(name, func(t *testing.T) { part(t, o) })
	}
}

func randomFiles(t *testing.T, o *oracle) {
	t.Helper()
	asked, allowed := 0, 0
	for seed := *firstSeed; seed < *firstSeed+*worlds; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			d := dice{rand.New(rand.NewPCG(seed, 0))}
			files := filesOf(t, map[string]string{"policy.yaml": string(d.file(o))})
			for _, name := range []string{"b.json", "10", "9.yaml", ".hidden"}[:d.IntN(5)] {
				store(t, filepath.Join(files.Dirs[0], name), string(d.file(o)))
			}
			files.OldDefaults = d.IntN(2) == 0
			all, yes := compare(t, o, d, files)
			asked, allowed = asked+all, allowed+yes
		})
	}
	t.Logf("%d decisions, %d of them allow", asked, allowed)
	if allowed < asked/5 || allowed > asked*4/5 {
		t.Error("the random rules are one-sided")
	}
}

// cindersDefaults compares files that repeat all of Cinder's defaults, its base rules, or none.
func cindersDefaults(t *testing.T, o *oracle) {
	t.Helper()
	d := dice{rand.New(rand.NewPCG(1, 1))}
	all, base := obj{}, obj{}
	for _, p := range o.defaults {
		if all[p.Name] = p.Rule; !strings.Contains(p.Name, ":") {
			base[p.Name] = p.Rule
		}
	}
	for _, rules := range []obj{all, base, {"unused": "@"}} {
		files := filesOf(t, map[string]string{"policy.yaml": string(yamlOf(rules))})
		for i := range 4 {
			files.OldDefaults = i%2 == 0
			compare(t, o, d, files)
		}
		findings, _ := auth.CheckPolicies(files, os.ReadFile)
		for _, f := range findings {
			if f.Rule != "unused" && strings.Contains(f.Why, "Cinder has no such") {
				t.Error(f)
			}
		}
	}
}

// randomWords damages rules. Each must be a rule for both, or be refused here and allow no caller there.
func randomWords(t *testing.T, o *oracle) {
	t.Helper()
	d := dice{rand.New(rand.NewPCG(*firstSeed, 2))}
	refused := 0
	for range *worlds / 10 {
		rules, broken := obj{}, obj{}
		for _, p := range o.defaults[10:] {
			words := strings.Fields(d.rule(nil, 3))
			words = slices.Insert(words, d.IntN(len(words)+1), pick(d, "not", "and", "or", "(", ")", "(@)", "(not", "'x'", "or @", "@ and"))
			rule := strings.Join(words, " ")
			if _, err := auth.ParsePolicies("f", yamlOf(obj{"volume:get": rule})); err == nil {
				rules[p.Name] = rule
			} else {
				broken[p.Name] = rule
			}
		}
		compare(t, o, d, filesOf(t, map[string]string{"policy.yaml": string(yamlOf(rules))}))
		c := d.caller()
		for name := range broken {
			c.Asks = append(c.Asks, ask{Policy: name})
		}
		for i, allowed := range o.ask(t, filesOf(t, map[string]string{"policy.yaml": string(yamlOf(broken))}), []asker{c})[0] {
			if refused++; allowed {
				t.Errorf("oslo.policy understands %q", broken[c.Asks[i].Policy])
			}
		}
	}
	t.Logf("both refuse %d rules", refused)
}
