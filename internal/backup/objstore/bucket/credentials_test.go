package bucket

import (
	"os"
	"path/filepath"
	"testing"
)

// A session token is sent only to the first service that it was used for, unless it is in a bucket's own section.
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
