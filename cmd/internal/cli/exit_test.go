package cli_test

import (
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestExitCodes(t *testing.T) {
	t.Parallel()
	addr := node(t)
	for line, want := range map[string]struct {
		code int
		says string // on either stream
	}{
		"status":                                        {term.ExitDone, "dev@files at site-b"},
		"status --verbose":                              {term.ExitDone, "dev-1"},
		"failover done@b site-b -y":                     {term.ExitDone, "history failovers watch f1"},
		"failback done@b --wait":                        {term.ExitDone, "node2@files is down; it switches"},
		"failover home@b site-b -y":                     {term.ExitDone, "home@b was already active at site-b: nothing has changed"},
		"failover n@b site-b -y":                        {term.ExitDone, "failover f1 of n@b to site-b"},
		"history failovers watch f1":                    {term.ExitDone, "switched to site-b, epoch 2, at 2026-11-22 12:00:01Z, after 1.5s"},
		"history failovers watch f2":                    {term.ExitError, "the array is on fire"},
		"cluster disable dev@files":                     {term.ExitError, "broken"},
		"config validate /nowhere":                      {term.ExitError, "no such file"},
		"agent --config /nowhere":                       {term.ExitError, "no such file"},
		"bogus":                                         {term.ExitUsage, "unknown command"},
		"cluster bogus":                                 {term.ExitUsage, "unknown command"},
		"cluster shwo":                                  {term.ExitUsage, "did you mean show?"},
		"failvoer":                                      {term.ExitUsage, "see 'lockstep help failover'"},
		"bogus -o json":                                 {term.ExitUsage, `{"error":"unknown command \"bogus\" for \"lockstep\"","hint":"'lockstep --help' shows the usage","exit_code":2}`},
		"history failovers show none -o json":           {term.ExitRefused, `"exit_code":3}`},
		"status --stale":                                {term.ExitDone, "This is what node1 knows. It last heard from a leader 20ms ago."},
		"cluster show dev@files --stale":                {term.ExitDone, "This is what node1 knows."},
		"status --bogus":                                {term.ExitUsage, "unknown flag"},
		"status -o xml":                                 {term.ExitUsage, "table, json, yaml"},
		"status --timeout -1s":                          {term.ExitUsage, "negative"},
		"agent":                                         {term.ExitUsage, "config"},
		"failover":                                      {term.ExitUsage, "a forced failover needs --yes"},
		"failover done@b site-b":                        {term.ExitUsage, "--yes"},
		"cluster site forget dev@files site-c":          {term.ExitUsage, "--yes"},
		"reprotect dev@files":                           {term.ExitUsage, "--yes"},
		"reprotect dev@files -y":                        {term.ExitRefused, "still writable"},
		"reprotect nope -y":                             {term.ExitRefused, "cluster list"},
		"failback done@b --forced":                      {term.ExitUsage, "--yes"},
		"failback done@b --mode now":                    {term.ExitUsage, "forced, planned"},
		"failover done@b b --to c":                      {term.ExitUsage, "two targets"},
		"volume create":                                 {term.ExitUsage, "size"},
		"volume create --size 0":                        {term.ExitUsage, "at least 1"},
		"volume extend db many":                         {term.ExitUsage, "whole number"},
		"volume quota set shop":                         {term.ExitUsage, "RESOURCE=LIMIT is missing"},
		"volume quota set shop volumes=many":            {term.ExitUsage, `limit "many" of volumes: must be a whole number or unlimited`},
		"volume quota set shop volume=1":                {term.ExitUsage, `resource "volume": must be one of gigabytes, volumes, volumes_gold`},
		"node autopilot set":                            {term.ExitUsage, "nothing to set: give --voters"},
		"node autopilot set --voters many":              {term.ExitUsage, `--voters "many": must be 1 to 7, or default`},
		"node autopilot set --remove-node-after=never":  {term.ExitUsage, `--remove-node-after "never": must be a duration`},
		"node autopilot set --replace-voter-after=soon": {term.ExitUsage, `--replace-voter-after "soon": must be a duration`},
		"node autopilot set --voters=9":                 {term.ExitRefused, "voters must be 1..7, not 9"},
		"failover list":                                 {term.ExitUsage, "lockstep history failovers list"},
		"dev --nodes 0":                                 {term.ExitUsage, "1 to 20"},
		"node restartable node1":                        {term.ExitFragile, "the quorum needs its vote"},
		"node restartable mars":                         {term.ExitRefused, "node list"},
		"node quorum simulate --lose north":             {term.ExitFragile, "no leader: 0 of 1 voter left, 1 needed"},
		"node quorum simulate --lose node2":             {term.ExitDone, "1 of 1 voter left without node2"},
		"node quorum simulate --lose mars":              {term.ExitUsage, "must be a node, or the key site of one: node2, north"},
		"auto set berlin --mode yes":                    {term.ExitUsage, `--mode "yes": must be off, advise or on`},
		"node quorum simulate":                          {term.ExitUsage, "lose"},
		"cluster show nope":                             {term.ExitRefused, "cluster list"},
		"history failovers show none":                   {term.ExitRefused, "history failovers list"},
		"history failovers abort f1":                    {term.ExitRefused, "done already"},
		"failover busy@b site-b -y":                     {term.ExitRefused, "history failovers watch"},
		"volume show nope":                              {term.ExitRefused, "volume list"},
		"upgrade finalize":                              {term.ExitUsage, "--yes"},
		"upgrade finalize -y":                           {term.ExitRefused, "install the new release"},
		"history failovers watch f3":                    {term.ExitPartly, "1 volume, node1@files (no answer)"},
		"failback partial@b --wait":                     {term.ExitPartly, "not everything failed over"},
		// These two need an answer within their timeout, even on a busy machine.
		"history failovers watch f4 --timeout 2s": {term.ExitRunning, "still promoting"},
		"cluster thaw dev@files --timeout 2s":     {term.ExitNoLeader, "lockstep status"},
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			code, stdout, stderr := run(t, addr, strings.Fields(line)...)
			if code != want.code {
				t.Errorf("got exit code %d, want %d", code, want.code)
			}
			if !strings.Contains(stdout+stderr, want.says) {
				t.Errorf("no output contains %q:\n%s%s", want.says, stdout, stderr)
			}
		})
	}
}

func TestNoNodeAnswers(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.NotFoundHandler())
	s.Close()
	code, _, stderr := run(t, s.URL, "status")
	if code != term.ExitError || !strings.Contains(stderr, "LOCKSTEP_ADDR") {
		t.Errorf("got %d: %s", code, stderr)
	}
}

func TestExitCodesAreDocumented(t *testing.T) {
	t.Parallel()
	_, stdout, _ := run(t, "h:1", "help", "exit-codes")
	page, err := os.ReadFile("../../../docs/reference/exit-codes.md")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	for _, line := range strings.Split(strings.TrimSpace(stdout), "\n")[2:] {
		code, meaning, _ := strings.Cut(strings.TrimSpace(line), "  ")
		if !strings.Contains(string(page), "| "+code+" | "+meaning+" |") {
			t.Errorf("docs/reference/exit-codes.md does not explain exit code %q as %q", code, meaning)
		}
	}
}

func TestProtectionSendsOwnersToTheirManual(t *testing.T) {
	t.Parallel()
	_, _, stderr := run(t, node(t), "protection")
	if !strings.Contains(stderr, "docs/tenants.md") {
		t.Errorf("got %q, want a hint for owners", stderr)
	}
}
