package file

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"syscall"
	"testing"
)

const sealedName = "volume-a"

func siteWithSeal(t *testing.T, l seal) *site {
	t.Helper()
	s := newSites(Config{Sites: map[string]string{"default": t.TempDir()}})["default"]
	if err := s.commitSeal(sealedName, l); err != nil {
		t.Fatal(err)
	}
	return s
}

// Rounds and verifications read seals without the site's lock.
func TestAReaderGetsAWholeSealWhileAnotherIsWritten(t *testing.T) {
	t.Parallel()
	for name, write := range map[string]func(*site, string, seal) error{"written": (*site).writeSeal, "committed": (*site).commitSeal} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := siteWithSeal(t, seal{Suspect: true})
			reader, err := openRead(s.file(sealsDir, sealedName))
			if err != nil {
				t.Fatal(err)
			}
			defer reader.Close()

			start := make([]byte, len(`{"doubted`))
			_, errStart := io.ReadFull(reader, start)
			errWrite := write(s, sealedName, seal{Line: "next", History: []contentVersion{{Digest: "d"}}})
			rest, errRest := io.ReadAll(reader)
			if err := errors.Join(errStart, errWrite, errRest); err != nil {
				t.Fatal(err)
			}

			var got seal
			text := string(start) + string(rest)
			if err := json.Unmarshal([]byte(text), &got); err != nil || !got.Suspect {
				t.Errorf("the reader got %q, want the former seal", text)
			}
			if next := s.readSeal(sealedName); next.Line != "next" {
				t.Errorf("a later reader got %+v, want the new seal", next)
			}
		})
	}
}

func TestASealStaysIfItsSuccessorCannotBeStored(t *testing.T) {
	t.Parallel()
	s := siteWithSeal(t, seal{Suspect: true, Line: "former"})
	s.sync = func(*os.File) error { return syscall.ENOSPC }
	if err := s.commitSeal(sealedName, seal{Suspect: true, Line: "next"}); !full(err) {
		t.Fatalf("got %v, want a full disk", err)
	}
	if got := s.readSeal(sealedName); got.Line != "former" {
		t.Errorf("got %+v, want the former seal", got)
	}
}

func TestAnUnfinishedSealIsRemovedWithItsVolume(t *testing.T) {
	t.Parallel()
	s := siteWithSeal(t, seal{Suspect: true})
	unfinished := s.file(sealsDir, sealedName+tmpSuffix)
	if err := errors.Join(os.WriteFile(unfinished, nil, 0o600), s.dropSeal(sealedName, "")); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(unfinished); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v, want no such file", err)
	}
}
