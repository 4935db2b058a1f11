package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// shapes hides its markers from the search in this repository.
const shapes = `package m

const limit = 3 //@constant

func Below(n int) bool { return n < limit } //@one-line,harmless

type Box[T any] struct{ v T }

func (b *Box[T]) Put(_ int, v T) {
	b.v = v //@method,seen-in-source
}

func (Box[T]) Sum(all ...int) (sum int) {
	for _, n := range all {
		sum += n //@variadic
	}
	return
}

func Zero[T ~int]() T {
	return 0 //@generic
}

func Calm() {
	_ = recover() //@recovers
}
`

// Each test notices one mutant, so a mutant that was on beside the chosen one would show.
const testsOfShapes = `package m

import ("bytes"; "os"; "testing")

func TestPut(t *testing.T) { var b Box[int]; if b.Put(1, 2); b.v != 2 { t.Fail() } }
func TestSum(t *testing.T) { if (Box[int]{}).Sum(1, 2) != 3 { t.Fail() } }
func TestZero(t *testing.T) { if Zero[int]() != 0 { t.Fail() } }
func TestCalm(t *testing.T) { defer Calm(); panic("") }
func TestLimit(t *testing.T) { if limit != 3 { t.Fail() } }
func TestBelow(t *testing.T) { if Below(3) { t.Fail() } }
func TestSource(t *testing.T) { if text, _ := os.ReadFile("m.go"); bytes.Contains(text, []byte("(v)")) { t.Fail() } }
`

func TestWovenMutantsDieLikeSingleOnes(t *testing.T) {
	t.Parallel()
	cases := []struct {
		name, text, killer string
		woven              bool
	}{
		{"method", "", "TestPut", true},
		{"variadic", "sum -= n", "TestSum", true},
		{"generic", "return 1", "TestZero", true},
		{"one-line", "func Below(n int) bool { return n <= limit }", "TestBelow", true},
		{"harmless", "func Below(n int) bool { return limit > n }", "", true},
		{"seen-in-source", "b.v = (v)", "TestSource", true},
		{"recovers", "recover()", "", false},
		{"constant", "const limit = 2", "TestLimit", false},
	}
	dir := writeModule(t, map[string]string{"m.go": strings.ReplaceAll(shapes, "@", "mutant:"), "m_test.go": testsOfShapes})
	var all []mutant
	for _, tc := range cases {
		all = append(all, mutant{Name: tc.name, New: tc.text, Tests: []string{"."}})
	}
	if err := locate(os.DirFS(dir), all); err != nil {
		t.Fatal(err)
	}
	s := suiteOf(t, dir, all...)
	for i, tc := range cases {
		r, err := s.judge(t.Context(), all[i])
		if err != nil || r.KilledBy != tc.killer || s.isWoven[tc.name] != tc.woven {
			t.Errorf("%s: killed by %q, woven %t, %v; want %q, %t", tc.name, r.KilledBy, s.isWoven[tc.name], err, tc.killer, tc.woven)
		}
		if _, err := os.Stat(filepath.Join(s.woven.dir, "alone")); i < 4 && err == nil {
			t.Errorf("%s needed a build of its own", tc.name)
		}
	}
}

func TestATestThatAlwaysFailsKillsNoMutant(t *testing.T) {
	t.Parallel()
	dir := writeModule(t, map[string]string{
		"m.go":      "package m\nfunc One() int { return 1 }\n",
		"m_test.go": "package m\nimport \"testing\"\nfunc TestOne(t *testing.T) { t.Fail() }\n",
	})
	m := mutant{Name: "m", New: "func One() int { return 2 }", Tests: []string{"."}, at: place{"m.go", 1}}
	if _, err := suiteOf(t, dir, m).judge(t.Context(), m); err == nil || !strings.Contains(err.Error(), "without any mutant") {
		t.Errorf("got %v", err)
	}
}
