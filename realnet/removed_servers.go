package realnet

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"parley/core/raft"
	"parley/internal/sys/bounded"
	"parley/realnet/internal/datadir"
)

// Erasure doesn't reach the data directory of a removed server, and the cluster can't see whether it still exists. The
// status therefore names each removed server until an operator confirms on any member that its data was deleted.

// deletedServersName is the file that lists the servers whose deletion was confirmed on this one.
const deletedServersName = "deleted-servers.json"

// RemovedServers returns the former members, as far as this server knows.
func (h *Home) RemovedServers() []raft.ID { return h.removedIn(h.Configuration()) }

// removedIn skips the IDs between those of the founders, which no server of this cluster ever had.
func (h *Home) removedIn(c *raft.Members) (ids []raft.ID) {
	founders := h.Voters()
	for id := raft.ID(1); id < c.Next; id++ {
		wasMember := slices.Contains(founders, id) || id > slices.Max(founders)
		if wasMember && c.Removed(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// ConfirmDeleted records in the data directory dir that the data of the given removed servers was deleted. The server
// in dir may be running.
func ConfirmDeleted(dir string, ids []raft.ID) error {
	all, _ := readDeletedServers(dir) // a corrupt list is replaced, and status names its servers again
	all = append(all, ids...)
	slices.Sort(all)
	text, _ := json.Marshal(slices.Compact(all)) // can't fail for this type
	path := filepath.Join(dir, deletedServersName)
	if err := datadir.ReplaceFile(path, append(text, '\n')); err != nil {
		return fmt.Errorf("save the list of deleted servers: %w", err)
	}
	return datadir.GiveToOwner(dir, path)
}

func readDeletedServers(dir string) (ids []raft.ID, err error) {
	text, err := bounded.ReadFile(filepath.Join(dir, deletedServersName), bounded.Record)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &ids)
	}
	if err != nil {
		return nil, err
	}
	return ids, nil
}
