package backupfiles

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"

	"parley/core/chat"
	"parley/internal/backup/backupcrypt"
)

// encrypting returns a server's folder that encrypts for a new key, and that key.
func encrypting(t testing.TB, m memory) (Folder, backupcrypt.Identities) {
	key, _ := age.GenerateX25519Identity()
	to, err := backupcrypt.ParseRecipients(key.Recipient().String())
	if err != nil {
		t.Fatal(err)
	}
	return Folder{Store: m, Prefix: "a-", Recipients: to, Recheck: slices.Clone[[]chat.File], Versions: new(Versions)},
		backupcrypt.Identities{key}
}

func (d Folder) encryptedName(id chat.FileID) string {
	c := d.storedForm(filesOf(id)[0])
	return attachmentPath(FolderName, c.Key()) + encryptedSuffix
}

// decryptable lists those of the first five files that the keys get out of the folder.
func (m memory) decryptable(keys backupcrypt.Identities) string {
	var ids []chat.FileID
	for _, f := range filesOf(1, 2, 3, 4, 5) {
		if missing, _ := Copy(
			context.Background(), "", []chat.File{f}, Sources{EncryptedFolderSource("", m, FolderName, keys)}, Discard,
		); missing == nil {
			ids = append(ids, f.ID)
		}
	}
	return fmt.Sprint(ids)
}

func (m memory) mustDecrypt(t *testing.T, keys backupcrypt.Identities, want string) {
	t.Helper()
	if err := (Folder{Store: m, Prefix: "a-"}).Sweep(t.Context()); err != nil || m.decryptable(keys) != want {
		t.Fatalf("the key opens %s, want %s; the sweep: %v", m.decryptable(keys), want, err)
	}
}

// An encrypted copy is written once for all servers, shows neither bytes nor hash, and goes with its last backup.
func TestEncryptedFileIsStoredOnce(t *testing.T) {
	m := newMemory()
	a, keys := encrypting(t, m)
	b := a
	b.Prefix = "b-"
	mustBackUp(t, a, "1", 1, 2)
	mustBackUp(t, b, "1", 2, 3)
	mustBackUp(t, a, "2", 2, 4)
	for name, text := range m.files {
		for _, secret := range []string{contentOf(2), fmt.Sprintf("%x", filesOf(2)[0].Sum), a.Recipients.String()} {
			if m.puts[name] != 1 || strings.Contains(name+string(text), secret) {
				t.Errorf("%s was written %d times, or shows %q", name, m.puts[name], secret)
			}
		}
	}
	delete(m.files, "a-1.backup")
	m.mustDecrypt(t, keys, "[2 3 4]")
	m.mustDecrypt(t, nil, "[]")
}

// Without the key, a server finds a changed byte in a backup or a copy. The next backup replaces the copy.
func TestDamageIsFoundWithoutTheKey(t *testing.T) {
	m := newMemory()
	a, keys := encrypting(t, m)
	mustBackUp(t, a, "1", 1, 2, 3)
	for _, name := range []string{"a-1.backup", "a-1.backup" + ManifestSuffix} {
		for i := range m.files[name] {
			m.files[name][i] ^= 0x40
			if found, err := a.CheckEncrypted(t.Context(), "a-1.backup"); found != nil && err == nil {
				t.Errorf("byte %d of %s goes unnoticed", i, name)
			}
			m.files[name][i] ^= 0x40
		}
	}
	m.files[a.encryptedName(1)][190]++
	delete(m.files, a.encryptedName(2))
	for _, want := range []int64{2, 0} {
		if lacking, err := a.CheckAttachments(t.Context(), "a-1.backup"); err != nil || lacking["a-1.backup"].Files != want {
			t.Errorf("lacking: %v, %v; want %d", lacking, err, want)
		}
		mustBackUp(t, a, "2", 1, 2, 3)
	}
	m.mustDecrypt(t, keys, "[1 2 3]")
}

// A copy that another server has rewritten counts as unverified until that server has written its manifest.
func TestRewrittenCopyIsUnverified(t *testing.T) {
	m := newMemory()
	a, _ := encrypting(t, m)
	mustBackUp(t, a, "1", 1, 2)
	claimed := a.storedForm(filesOf(1)[0])
	if err := a.writeIntentFile(t.Context(), "b-1.backup"+claimSuffix, keySet{claimed.Key(): true}); err != nil {
		t.Fatal(err)
	}
	m.files[a.encryptedName(1)][190]++
	lacking, err := a.CheckAttachments(t.Context(), "a-1.backup")
	if s := lacking["a-1.backup"]; err != nil || s.Files != 1 || !strings.Contains(s.Example, "cannot be verified") {
		t.Errorf("lacking: %v, %v; want one unverified copy", lacking, err)
	}
}

// While an encrypted backup has no valid manifest, no encrypted copy is deleted.
func TestSweepKeepsWhatItIsUnsureOf(t *testing.T) {
	const manifest = "a-1.backup" + ManifestSuffix
	for name, spoil := range map[string]func(memory){
		"gone":      func(m memory) { delete(m.files, manifest) },
		"damaged":   func(m memory) { m.files[manifest][200]++ },
		"another's": func(m memory) { m.files[manifest] = m.files["a-2.backup"+ManifestSuffix] },
	} {
		m := newMemory()
		a, keys := encrypting(t, m)
		mustBackUp(t, a, "1", 1)
		mustBackUp(t, a, "2", 2)
		spoil(m)
		if err := a.Sweep(t.Context()); !errors.Is(err, ErrNoManifest) || m.decryptable(keys) != "[1 2]" {
			t.Errorf("%s: %v, and %s are left", name, err, m.decryptable(keys))
		}
	}
}

// New recipients get new copies. The earlier ones go with their backups, unless one is the last copy of a file.
func TestChangeOfRecipientsKeepsTheLastCopy(t *testing.T) {
	m := newMemory()
	a, first := encrypting(t, m)
	b, second := encrypting(t, m)
	mustBackUp(t, Folder{Store: m, Prefix: "a-"}, "1", 1, 2)
	if missing, err := backUp(a, "2", nil, 1, 2); missing != nil || err != nil {
		t.Fatal(missing, err)
	}
	delete(m.files, "a-1.backup")
	m.mustDecrypt(t, first, "[1 2]")
	if m.files[attachmentPath(FolderName, filesOf(1)[0].Key())] != nil {
		t.Error("an unencrypted copy stays")
	}
	if missing, err := backUp(
		b, "3", Sources{giving("n1", func(string) string { return contentOf(1) })}, 1, 2,
	); len(missing) != 1 || err != nil {
		t.Fatal(missing, err)
	}
	m.mustDecrypt(t, first, "[1 2]")
	m.mustDecrypt(t, second, "[1]")
	delete(m.files, "a-2.backup")
	m.mustDecrypt(t, first, "[2]")
}

// After a crash before any call, an encrypted backup that is there has its manifest and its files.
func TestEncryptedCrashAtAnyPoint(t *testing.T) {
	for calls, crashed := 0, true; crashed; calls++ {
		m := newMemory()
		dying := m
		left := calls
		dying.step = func() error {
			if left--; left < 0 {
				return errors.New("crashed")
			}
			return nil
		}
		a, keys := encrypting(t, dying)
		_, _ = backUp(a, "1", cluster, 1)
		crashed = left < 0
		a.Store = m
		if m.files["a-1.backup"] == nil {
			mustBackUp(t, a, "1", 1)
		}
		m.mustDecrypt(t, keys, "[1]")
	}
}

// The size of an encrypted file is known before it is written, also at the ends of age's chunks.
func TestEncryptedSize(t *testing.T) {
	a, _ := encrypting(t, newMemory())
	for _, size := range []int64{0, 1, 1<<16 - 1, 1 << 16, 1<<16 + 1, 3 << 16} {
		r, _ := a.Recipients.EncryptReader(bytes.NewReader(make([]byte, size)))
		if n, err := io.Copy(io.Discard, r); n != a.Recipients.Size(size) || err != nil {
			t.Errorf("%d bytes become %d, want %d: %v", size, n, a.Recipients.Size(size), err)
		}
	}
}

// A key's file is read however an editor has saved it. An error names the mistake, and never the key.
func TestIdentityFiles(t *testing.T) {
	key, _ := age.GenerateX25519Identity()
	plain := "# created: today\r\n" + key.String() + " \r\n"
	wide := strings.Join(strings.Split(plain, ""), "\x00")
	for text, want := range map[string]string{
		plain: "<nil>", "\ufeff" + plain: "<nil>", "\xff\xfe" + wide + "\x00": "<nil>", "\xfe\xff\x00" + wide: "<nil>",
		wide: "without a byte order mark", "# caf\xe9\n" + plain: "<nil>",
		"": "no key", key.Recipient().String(): "public key", key.String()[1:]: "mistyped",
		backupcrypt.Magic: "passphrase",
	} {
		_, err := backupcrypt.ReadIdentities(strings.NewReader(text))
		if said := fmt.Sprint(err); !strings.Contains(said, want) || strings.Contains(said, key.String()[20:]) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

// Whatever is read as a manifest or a key is refused, or usable.
func FuzzManifestsAndKeys(f *testing.F) {
	a, keys := encrypting(f, newMemory())
	f.Add(a.Recipients.String())
	f.Add(fmt.Sprint(keys[0]))
	f.Add(`{"files":[{"key":"` + filesOf(1)[0].Key().String() + `"}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		if m, err := decodeManifest(appendSHA256([]byte(text))); err == nil && m == nil {
			t.Error("neither a manifest nor an error")
		}
		if keys, err := backupcrypt.ReadIdentities(strings.NewReader(text)); err == nil && len(keys) == 0 {
			t.Error("neither a key nor an error")
		}
		if r, err := backupcrypt.ParseRecipients(text); err == nil && strings.Count(r.String(), ",") < 4 {
			if err := (chat.Set{Name: backupcrypt.Setting, Value: r.String()}).Check(); err != nil {
				t.Error(err)
			}
		}
	})
}
