package file

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// ownersDir has a file for each transfer, named after the volume's id and the time. None changes or
// is deleted, because some site may keep a copy of the volume for longer.
const ownersDir = "owners"

// RecordOwner implements [driverhost.OwnerKeeper].
func (d *Driver) RecordOwner(ctx context.Context, req driverhost.OwnerRequest) error {
	v := req.Volume
	data, err := json.Marshal(req.Owner)
	if err := errors.Join(err, checkID("volume", v.StorageID())); err != nil {
		return err
	}
	err = d.callAt(ctx, d.current(), req.Token, d.volumeEntry(CallRecordOwner, req.Token, v), func(s *site) error {
		return s.writeTransfer(fmt.Sprintf("%s.%d", v.ID, req.Owner.Since), data)
	})
	if err != nil {
		return fmt.Errorf("record the owner of volume %s: %w", v.ID, err)
	}
	return nil
}

func (s *site) writeTransfer(name string, data []byte) error {
	return s.vital(func() error {
		if err := s.makeDir(s.file(ownersDir)); err != nil {
			return err
		}
		return s.replaceFile(s.file(ownersDir, name), data)
	})
}

func (s *site) transfers() ([]string, error) {
	return listOptional(s.file(ownersDir), func(name string) bool {
		id, since, _ := strings.Cut(name, ".")
		return validID(id) && since != "" && strings.Trim(since, "0123456789") == ""
	})
}

// copyOwners brings the target the transfers that it lacks.
func (p *pair) copyOwners(ctx context.Context) error {
	names, err := p.src.transfers()
	for _, name := range names {
		if there, _ := exists(p.dst.file(ownersDir, name)); there {
			continue
		}
		data, err := readFile(p.src.file(ownersDir, name))
		if err == nil {
			err = p.change(ctx, func() error { return p.dst.writeTransfer(name, data) })
		}
		if err != nil {
			return fmt.Errorf("copy the owner %s: %w", name, err)
		}
	}
	return err
}

// addOwners gives each volume the last owner that any site knows.
func (s *search) addOwners(volumes []driverhost.FoundVolume) error {
	if len(volumes) == 0 {
		return nil
	}
	sites, err := s.of("")
	last := map[string]driverhost.Owner{}
	for _, at := range sites {
		err = errors.Join(err, at.readOwners(last))
	}
	for i, v := range volumes {
		volumes[i].Owner = last[v.ID]
	}
	return err
}

// readOwners replaces the owners in last by later ones.
func (s *site) readOwners(last map[string]driverhost.Owner) error {
	names, err := s.transfers()
	for _, name := range names {
		var o driverhost.Owner
		data, err := readFile(s.file(ownersDir, name))
		if err := cmp.Or(err, checkVersion(data), json.Unmarshal(data, &o)); err != nil {
			return fmt.Errorf("read %s: %w: take that file from another site", s.file(ownersDir, name), err)
		}
		if id, _, _ := strings.Cut(name, "."); o.Since > last[id].Since {
			last[id] = o
		}
	}
	return err
}
