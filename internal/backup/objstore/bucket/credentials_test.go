package bucket

import (
	"os"
	"path/filepath"
	"testing"
)

// A session token is sent only to the first service that it was used for, counting a bucket's section separately.
func TestSessionTokenStaysWithItsService(t *testing.T) {
	data := t.TempDir()
	const keys = "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=secret\nAWS_SESSION_TOKEN=token\n"
	for name, text := range map[string]string{"node.json": "{}", CredentialsFile: keys + "[named]\n" + keys} {
		if err := os.WriteFile(filepath.Join(data, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		url    string
		isSent bool
	}{
		{"https://s3.eu-west-1.amazonaws.com/files", true},
		{"https://s3.us-east-1.amazonaws.com/backups", true},
		{"https://s3.example.com/files", false},
		{"https://s3.example.com/named", true},
		{"https://s3.example.org/named", false},
	} {
		at, err := Parse(c.url)
		if err != nil {
			t.Fatal(err)
		}
		if k, err := CredentialsOf(data).loadFor(at); (k.token != "") != c.isSent || (err == nil) != c.isSent {
			t.Errorf("%s: token %q, %v; want it sent: %t", c.url, k.token, err, c.isSent)
		}
	}
}

// Saved credentials apply to one bucket at one host. They replace only their own section, don't hide the environment from
// other buckets, and can be undone.
func TestSavedCredentialsStayWithTheirBucket(t *testing.T) {
	data := t.TempDir()
	at := Location{host: "s3.example.com", bucket: "backups"}
	server := Credentials{File: filepath.Join(data, CredentialsFile), Getenv: StaticCredentials("environment", "secret").Getenv}
	want := func(l Location, id string) {
		t.Helper()
		if k, err := server.loadFor(l); k.id != id || err != nil {
			t.Errorf("%v gets the key %q, %v; want %q", l, k.id, err, id)
		}
	}
	var undo []func() error
	for _, id := range []string{"first", "second"} {
		inverse, err := StaticCredentials(id, "secret").SaveFor(at, data)
		if err != nil {
			t.Fatal(err)
		}
		undo = append(undo, inverse)
		want(at, id)
		want(Location{host: "s3.example.org", bucket: "backups"}, "environment")
		want(Location{host: "s3.example.com", bucket: "files"}, "environment")
	}
	for i, id := range []string{"first", "environment"} {
		if err := undo[1-i](); err != nil {
			t.Fatal(err)
		}
		want(at, id)
	}
}
