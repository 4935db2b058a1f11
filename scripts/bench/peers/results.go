package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// work is a kind of operation.
type work string

const (
	commit       work = "commits at the leader"
	commitAtAll  work = "commits over all nodes"
	renameVolume work = "renamed volumes at the leader"
	read         work = "linearizable reads at the leader"
	followerRead work = "linearizable reads at a follower"
	staleRead    work = "stale reads"
	staleVolume  work = "stale reads of one small record"
	alive        work = "GET /livez, the ceiling of its HTTP server"
)

// A row is one line of the table.
type row struct {
	Work    work `json:"work"`
	Clients int  `json:"clients"`
}

func (r row) String() string {
	if r.Clients == 1 {
		return fmt.Sprintf("%s, 1 client", r.Work)
	}
	return fmt.Sprintf("%s, %d clients", r.Work, r.Clients)
}

func rows() []row {
	return []row{
		{commit, 1},
		{commit, 64},
		{commit, 256},
		{commitAtAll, 64},
		{renameVolume, 64},
		{read, 64},
		{followerRead, 64},
		{staleRead, 64},
		{staleVolume, 64},
		{alive, 64},
	}
}

// A result holds the operations per second of each round, by system.
type result struct {
	row

	Rates map[string][]float64 `json:"rates"`
}

type results []result

func (all *results) add(r row, system string, rate float64) {
	i := slices.IndexFunc(*all, func(have result) bool { return have.row == r })
	if i < 0 {
		i = len(*all)
		*all = append(*all, result{r, map[string][]float64{}})
	}
	(*all)[i].Rates[system] = append((*all)[i].Rates[system], rate)
}

// write prints the table, and writes it and the single results to dir.
func (all *results) write(dir, idleRow string) error {
	var table strings.Builder
	table.WriteString("## Requests\n\nA ratio is the median of the rounds' ratios, so it can differ from that of the columns.\n\n")
	table.WriteString("| operations per second, median | etcd | bare raft | floor | Lockstep | floor / etcd | Lockstep / etcd |\n|---|---|---|---|---|---|---|\n")
	for _, r := range *all {
		fmt.Fprintf(&table, "| %s | %s | %s | %s | %s | %s | %s |\n", r.row, shown(r.Rates["etcd"]), shown(r.Rates["raft"]), shown(r.Rates["floor"]),
			shown(r.Rates["lockstep"]), r.ratio("floor"), r.ratio("lockstep"))
	}
	table.WriteString(idleRow)
	fmt.Print("\n", table.String())
	raw, err := json.MarshalIndent(all, "", "  ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "peers.json"), raw, 0o600); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "peers.md"), []byte(table.String()), 0o600)
}

// ratios compares a system with etcd in each round, because the speed of a machine changes
// between the rounds.
func (r result) ratios(system string) (ratios []float64) {
	for i, other := range r.Rates["etcd"] {
		if mine := r.Rates[system]; i < len(mine) {
			ratios = append(ratios, mine[i]/other)
		}
	}
	return ratios
}

func (r result) ratio(system string) string {
	if ratios := r.ratios(system); ratios != nil {
		return fmt.Sprintf("%.2f", median(ratios))
	}
	return "-"
}

func shown(rates []float64) string {
	if rates == nil {
		return "-"
	}
	return fmt.Sprintf("%.0f", median(rates))
}

func median(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }
