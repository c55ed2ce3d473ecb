package realnet

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/raft"
	"parley/internal/sys/host"
	"parley/realnet/internal/attachments"
	"parley/realnet/internal/blob"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/trust"
)

// A server gives files only to who shows a member's key, and a member takes them only from the key that it expects.
func TestFetchFileIsForMembers(t *testing.T) {
	t.Parallel()
	p := newPair(t, true)
	data := []byte("minutes of the board")
	key := chat.FileKey{ID: 1 << 40, Sum: sha256.Sum256(data)}
	size := int64(len(data))
	p.stop() // a server that has just started removes the temporary files of other writers
	if err := must(blob.Open(datadir.FilesPath(p.cfg.Dir))).Put(t.Context(), key, size, bytes.NewReader(data)); err != nil {
		t.Fatal(err)
	}
	p.start()
	n1 := p.n1.keys.Of(1)
	fetch := func(from trust.Key, as tls.Certificate) ([]byte, error) {
		cc := must(dialMember(host.Host{}, p.n1.Addr(), from, as))
		defer cc.Close()
		r, err := attachments.Fetch(t.Context(), cc, key, size)
		if err != nil {
			return nil, err
		}
		defer r.Close()
		return io.ReadAll(r)
	}
	refused := func(who string, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), "only to members") {
			t.Errorf("%s: %v", who, err)
		}
	}
	clear := must(dialClear(p.n1.Addr()))
	defer clear.Close()
	_, err := attachments.Fetch(t.Context(), clear, key, size)
	refused("clear text, while the key of n2 is not known", err)
	p.link(showing(p.n2), accepted)
	_, err = fetch(n1, certificate(p.birth, 2))
	refused("another key with the name of n2", err)
	for _, member := range []tls.Certificate{p.n2, p.n1.keys.Cert} {
		if got, err := fetch(n1, member); err != nil || !bytes.Equal(got, data) {
			t.Errorf("a member gets %q, %v", got, err)
		}
	}
	if _, err := fetch(fingerprint.Of(p.n2.Leaf), p.n2); err == nil {
		t.Error("a file was taken from a server with another key")
	}
	if err := os.WriteFile(must(blob.Open(datadir.FilesPath(p.n1.cfg.Dir))).Path(key), bytes.ToUpper(data), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := fetch(n1, p.n2); len(got) > 0 || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("of a damaged copy a member gets %q, %v", got, err)
	}
	without := raft.Founders([]raft.ID{1})
	without.Index = 9
	without.Next = 3
	p.n1.roster.adopt(without)
	_, err = fetch(n1, p.n2)
	refused("a server that was removed", err)
}
