package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"parley/cmd/parleybench/internal/day"
)

// ejabberdConfig disables shapers, presence broadcasts for ordinary members, and all modules except rooms and their
// archive. The archive uses SQLite, because ejabberd advises against Mnesia for it. ACME and server-to-server
// connections are off, so no traffic leaves loopback.
const ejabberdConfig = `hosts: [localhost]
loglevel: warning
certfiles: [%q, %q]
ca_file: %[1]q
acme: {auto: false}
s2s_access: none
listen:
  - {ip: 127.0.0.1, port: %[3]s, module: ejabberd_c2s, tls: true, shaper: none, backlog: 1024}
auth_method: [anonymous]
anonymous_protocol: sasl_anon
sql_type: sqlite
sql_database: %[4]q
modules:
  mod_mam: {db_type: sql}
  mod_muc:
    history_size: 0
    max_users: 2000
    default_room_options: {mam: true, persistent: true, max_users: 2000, presence_broadcast: [moderator]}
`

// ejabberdWAL enables WAL mode, so that SQLite syncs once per message. With the default journal it syncs several times.
const ejabberdWAL = `{selected, _, [[<<"wal">>]]} = ejabberd_sql:sql_query(<<"localhost">>, [<<"PRAGMA journal_mode=WAL">>]), ` +
	`ok = file:write_file("ready", "").`

// findEjabberd returns the directory and version of Debian's ejabberd package.
func findEjabberd() (dir, version string, err error) {
	found, _ := filepath.Glob("/usr/lib/*/ejabberd-*/ebin") // the pattern is valid
	if len(found) == 0 {
		return "", "", errors.New(
			"ejabberd is not installed: install Debian's ejabberd and erlang-p1-sqlite3, or leave it out of -systems",
		)
	}
	dir = filepath.Dir(found[0])
	return dir, strings.Split(filepath.Base(dir), "-")[1], nil
}

// startEjabberd starts a single node, because a cluster wouldn't replicate the archive and would only add work to the
// same cores. The node has no name, so Erlang starts neither distribution nor epmd. A write is a message to a room with
// one member.
func startEjabberd(ctx context.Context, _ *options, c *cluster) error {
	installed, _, err := findEjabberd()
	if err != nil {
		return err
	}
	if c.addresses, err = freeAddresses(1); err != nil {
		return err
	}
	_, port, _ := net.SplitHostPort(c.addresses[0])
	config := filepath.Join(c.dir, "ejabberd.yml")
	if err := os.WriteFile(
		config, fmt.Appendf(nil, ejabberdConfig, c.cert, c.key, port, filepath.Join(c.dir, "archive.db")), 0o600,
	); err != nil {
		return err
	}
	if err := c.run("env", "--chdir", c.dir, "HOME="+c.dir, "ERL_LIBS="+filepath.Dir(installed),
		"ERL_CRASH_DUMP_BYTES=0",
		"EJABBERD_CONFIG_PATH="+config, "EJABBERD_LOG_PATH="+filepath.Join(c.dir, "ejabberd.log"),
		"erl", "-noinput", "+K", "true", "+P", "250000", "+Q", "32000", // the values that ejabberdctl uses
		// Idle schedulers must not busy-wait on the cores that the load generator needs.
		"+sbwt", "none", "+sbwtdcpu", "none", "+sbwtdio", "none",
		"-mnesia", "dir", `"mnesia"`, "-s", "ejabberd", "-eval", ejabberdWAL); err != nil {
		return err
	}
	c.connect = c.connectXMPP
	return until(ctx, func(context.Context) error {
		_, err := os.Stat(filepath.Join(c.dir, "ready"))
		return err
	})
}

func (c *cluster) connectXMPP() (*session, error) {
	m, err := c.joinXMPP(0, []string{subject})
	if err != nil {
		return nil, err
	}
	write := func(_ context.Context, _ string, body []byte) error {
		err := m.post(subject, day.Body(0, len(body)))
		if err == nil {
			_, err = m.next()
		}
		return err
	}
	return &session{write: write, close: func() { _ = m.Close() }}, nil
}

// prepareRooms creates nothing, because a room is created when its first member joins.
func prepareRooms(_ context.Context, c *cluster, people int) (func(int) (member, error), error) {
	return func(person int) (member, error) { return c.joinXMPP(person, roomsOf(people, person)) }, nil
}

// xmppMember implements the minimum of XMPP that a room member needs (RFC 6120, XEP-0045). It scans for tags instead of
// parsing XML.
type xmppMember struct {
	*tls.Conn
	in *bufio.Reader
}

// joinXMPP connects a user and returns once the user has joined all the rooms.
func (c *cluster) joinXMPP(person int, rooms []string) (member, error) {
	const open = `<stream:stream to='localhost' version='1.0' xmlns='jabber:client' xmlns:stream='http://etherx.jabber.org/streams'>`
	script := [][2]string{ // each request, and the tag that ends its response
		{open, "</stream:features>"},
		{`<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='ANONYMOUS'/>`, "<success"},
		{open, "</stream:features>"},
		{`<iq type='set' id='b'><bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'/></iq>`, "</iq>"},
	}
	for _, room := range rooms {
		script = append(script, [2]string{
			fmt.Sprintf(
				`<presence to='%s@conference.localhost/p%d'><x xmlns='http://jabber.org/protocol/muc'/></presence>`,
				room, person,
			), "<subject",
		})
	}
	m := &xmppMember{}
	return m, dial(c.addresses[0], func(conn net.Conn) error {
		m.Conn = tls.Client(conn, c.tls)
		m.in = bufio.NewReader(m.Conn)
		for _, line := range script {
			if _, err := m.Write([]byte(line[0])); err != nil {
				return err
			}
			if err := m.skipPast(line[1]); err != nil {
				return fmt.Errorf("wait for %s: %w", line[1], err)
			}
		}
		return nil
	})
}

// skipPast reads up to the end of the next tag that starts with tag.
func (m *xmppMember) skipPast(tag string) error {
	for {
		text, err := m.in.ReadSlice('>')
		if err != nil {
			return err
		}
		switch text = text[max(0, bytes.LastIndexByte(text, '<')):]; {
		case bytes.HasPrefix(text, []byte(tag)):
			return nil
		case bytes.HasPrefix(text, []byte("<error")), bytes.HasPrefix(text, []byte("<stream:error")),
			bytes.HasPrefix(text, []byte("<failure")):
			rest, _ := m.in.Peek(m.in.Buffered())
			return fmt.Errorf("ejabberd refuses: %s%s", text, rest)
		}
	}
}

func (m *xmppMember) post(room, body string) error {
	_, err := fmt.Fprintf(m, `<message to='%s@conference.localhost' type='groupchat'><body>%s</body></message>`,
		room, body)
	return err
}

// next accepts only messages that the room has archived, which have an "archived" element before their body.
func (m *xmppMember) next() (time.Duration, error) {
	for _, tag := range []string{"<archived", "<body>"} {
		if err := m.skipPast(tag); err != nil {
			return 0, err
		}
	}
	return readStamp(m.in)
}
