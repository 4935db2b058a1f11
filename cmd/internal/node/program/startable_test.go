package program_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/program"
)

// Each file is also started, so Linux confirms the verdict.
func TestCheckAndStartNameTheSameCause(t *testing.T) {
	t.Parallel()
	raw, err := os.ReadFile("/bin/sh")
	if err != nil {
		t.Fatal(err)
	}
	binary := string(raw)
	for want, files := range map[string][]string{
		"<nil>": {
			binary, "#!/bin/sh", "#! /bin/sh\t-e \n#\r\n", "#!/usr/bin/env  sh \n", "#!/usr/bin/env -S sh -e\n",
			"#!/usr/bin/env -S A=b sh\n", "#!/usr/bin/env -S -i /bin/sh\n", "#!/usr/bin/perl -w\r\n",
		},
		"CRLF":                      {"#!/bin/sh\r\n", "#!/bin/sh -e\r\n", "#!/usr/bin/env sh\r\n", "#!/bin/sh\recho\r", "#!/usr/bin/perl\r\n"},
		"begins with a byte order":  {"\ufeff#!/bin/sh\n"},
		"UTF-16":                    {"\xff\xfe#\x00!\x00", "\xfe\xff\x00#\x00!", "\xff\xfe\x00\x00#\x00\x00\x00"},
		"does not begin with #!":    {"echo hunter2\n", "\n#!/bin/sh\n", "#!\n"},
		"missing or not executable": {"#!/hunter2/sh\n", "#!sh\n", "#!/bin\n"},
		"env does not find":         {"#!/usr/bin/env hunter2\n", "#!/usr/bin/env -S hunter2 -e\n"},
		"write env -S":              {"#!/usr/bin/env sh -e\n"},
		"as one option":             {"#!/bin/bash -euo pipefail\n", "#!/bin/sh -e -u\n"},
		"is empty":                  {""},
		"for this machine":          {binary[:18] + "\x4b\x00" + binary[20:], "\xcf\xfa\xed\xfe\x0c\x00\x00\x01"}, // VAX and macOS
		"dynamic loader":            {strings.Replace(binary, "/ld-", "/no-", 1)},
	} {
		for _, content := range files {
			path := install(t, content)
			checked := fmt.Sprint(program.Startable(path))
			ran := fmt.Sprint(program.Command{Path: path, Timeout: time.Minute}.Run(t.Context()))
			if !strings.Contains(checked, want) || !strings.Contains(ran, want) || strings.Contains(ran, path) || strings.Contains(ran, "hunter2") {
				t.Errorf("%.40q: the check says %q, and the start %q; want %q", content, checked, ran, want)
			}
		}
	}
}

func TestCheckNamesWhatIsNoProgram(t *testing.T) {
	t.Parallel()
	fifo := filepath.Join(t.TempDir(), "fifo")
	if err := syscall.Mkfifo(fifo, 0o700); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		"/bin/sh --all": "no arguments",
		fifo:            "not a regular file", t.TempDir(): "not a regular file", "./steps.go": "permission denied", install(t, "#!/no/sh\n"): `needs "/no/sh"`,
	} {
		if err := program.Startable(path); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestProgramThatGoesBadIsMissingAndLoggedOnce(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	s := fence(t, "")
	offer := s.Offers(hclog.New(&hclog.LoggerOptions{Output: &log}))
	for _, end := range []string{"\n", "\r\n", "\r\n", "\n"} {
		if err := os.Rename(install(t, "#!/bin/sh"+end), s.List[0].Exec); err != nil {
			t.Fatal(err)
		}
		if got := offer(); got[0].Missing != (end != "\n") {
			t.Errorf("with %q: got %v", end, got)
		}
	}
	if strings.Count(log.String(), "CRLF") != 1 {
		t.Errorf("got the log %q", &log)
	}
}
