//go:build linux && (slow || nightly)

package storm

import (
	"bytes"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
	"parley/realnet/trust"
)

// This file has the procedures that an operator performs while the cluster keeps serving.

// changePort follows "Change a server's address" in docs/operating/servers.md.
func (c *virtualCluster) changePort(r *round) (func() error, error) {
	v := r.victim
	restart, err := c.stopServers(syscall.SIGTERM, v)
	m := c.machineByServer[v]
	v.advertised = fmt.Sprint(m.Name, ":", 3000+v.startCount.Load())
	v.listen = v.advertised
	m.extraFlags = []string{"--advertise", v.advertised}
	return func() error {
		return inOrder(restart, func() error {
			return c.await("the members to learn the address "+v.advertised, func() error {
				statuses, err := c.statuses()
				for _, status := range statuses {
					for _, member := range status.GetMembers() {
						if member.GetId() == uint64(v.id) && member.GetAddress() != v.advertised {
							return fmt.Errorf("n%d has %s", status.GetId(), member.GetAddress())
						}
					}
				}
				return err
			})
		})
	}, err
}

// rebuildSearch deletes the index of every running server, as docs/operating/troubleshooting.md allows.
func (c *virtualCluster) rebuildSearch(r *round) (func() error, error) {
	x, err := c.startDirectMessageStream(r.victim)
	if err != nil {
		return nil, err
	}
	for _, v := range c.members() {
		if err := os.RemoveAll(filepath.Join(v.dir, "search")); err != nil {
			return nil, notRunError{err}
		}
	}
	return func() error {
		defer x.close()
		return inOrder(func() error { return x.write(2) }, x.compare)
	}, nil
}

// renewCertificate replaces the file of --web-cert, which all servers must reload without a restart.
func (c *virtualCluster) renewCertificate(*round) (func() error, error) {
	draft := c.certFile + ".new"
	if err := errors.Join(os.WriteFile(draft, c.nextCert, 0o600), os.Rename(draft, c.certFile)); err != nil {
		return nil, notRunError{err}
	}
	want, _ := pem.Decode(c.nextCert)
	return noCleanup, c.await("the renewed certificate", func() error {
		for _, v := range c.members() {
			m := c.machineByServer[v]
			raw, err := m.operatorProcess.DialContext(c.ctx, "tcp", m.Name+webPort)
			if err != nil {
				return err
			}
			conn := tls.Client(raw, &tls.Config{RootCAs: c.trustedCerts, ServerName: m.Name})
			err = conn.HandshakeContext(c.ctx)
			_ = conn.Close() // only the handshake matters
			if err != nil {
				return err
			}
			if !bytes.Equal(conn.ConnectionState().PeerCertificates[0].Raw, want.Bytes) {
				return fmt.Errorf("%v serves the old one", v)
			}
		}
		return nil
	})
}

// newTrialServer returns a server for a separate trial cluster, which must not affect the real cluster.
func (c *virtualCluster) newTrialServer() (*server, error) {
	v, err := c.newServer()
	if err != nil {
		return nil, err
	}
	v.isRemoved = true
	m := c.machineByServer[v]
	m.isTrial = true
	c.net.Unalias(domain, m.Machine)
	return v, nil
}

// startTrialCluster starts a trial cluster and checks that it contains the tracked messages. It returns a function that
// stops the cluster.
func (c *virtualCluster) startTrialCluster(trial *server, x *directMessageStream) (stop func() error, err error) {
	return func() error { return c.signalAndWait(syscall.SIGTERM, trial) }, inOrder(
		func() error { return c.start(trial) },
		func() error { return c.awaitTrialCluster(trial) },
		func() error { return x.reconnectTo(trial) },
		func() error { return x.write(1) },
		x.compare,
		c.commandStep(trial, "export", trial.dir+".zip", "--private"))
}

func (c *virtualCluster) awaitTrialCluster(trial *server) error {
	return c.await("the trial cluster to start", func() error {
		_, err := c.parleydAt(trial, "", "set", "--data", trial.dir)
		return err
	})
}

// testRestore follows "Test a restore" in docs/operating/recovery.md.
func (c *virtualCluster) testRestore(r *round) (func() error, error) {
	x, err := c.startDirectMessageStream(r.victim)
	if err != nil {
		return nil, err
	}
	defer x.close()
	path, err := c.createBackup(r.victim, r)
	if err != nil {
		return nil, err
	}
	trial, err := c.newTrialServer()
	if err != nil {
		return nil, err
	}
	if err := c.restoreBackup(trial, path)(); err != nil {
		return nil, err
	}
	return c.startTrialCluster(trial, x)
}

// retrieveLostMessages follows "Retrieve messages that the cluster lost" in docs/reference/rollbacks.md.
// The original server returns while its copy still runs.
func (c *virtualCluster) retrieveLostMessages(r *round) (func() error, error) {
	x, err := c.startDirectMessageStream(r.victim)
	if err != nil {
		return nil, err
	}
	defer x.close()
	trial, err := c.newTrialServer()
	if err != nil {
		return nil, err
	}
	if err := c.awaitCopies([]*sharedFile{x.messages[0].file}); err != nil {
		return nil, err
	}
	if err := c.awaitCommitted(r.victim, uint64(x.messages[len(x.messages)-1].position.Index)); err != nil {
		return nil, err
	}
	restart, err := c.stopServers(syscall.SIGTERM, r.victim)
	if err == nil {
		err = inOrder(func() error { return replaceContents(trial.dir, r.victim.dir) },
			c.commandStep(trial, "recover", "--trial", "--advertise", trial.advertised))
	}
	if err != nil {
		return nil, err
	}
	stop, err := c.startTrialCluster(trial, x)
	return func() error {
		return inOrder(restart, func() error { _, err := c.leader(); return err }, stop)
	}, err
}

// migrate follows "Move to another Parley cluster" in docs/admin/export.md.
func (c *virtualCluster) migrate(r *round) (func() error, error) {
	trial, err := c.newTrialServer()
	if err != nil {
		return nil, err
	}
	export := trial.dir + ".zip"
	c.team.setPace(idlePace) // the import takes long, and affects only the new cluster
	defer c.team.setPace(activePace)
	return noCleanup, inOrder(
		func() error { return c.saveOutput(r.victim, export, []string{"export", "-", "--private"}) },
		c.commandStep(trial, "init", "--advertise", trial.advertised),
		func() error { return c.start(trial) },
		func() error { return c.awaitTrialCluster(trial) },
		c.commandStep(trial, "import", "slack", export, "--yes"),
		c.commandStep(trial, "import", "slack", export, "--verify"),
		func() error { return c.signalAndWait(syscall.SIGTERM, trial) })
}

// adminScenario follows the guides in docs/admin with a bot, its private room and a guest.
type adminScenario struct {
	*virtualCluster
	*round
	owner, guest         *unrecordedClient
	guestName, room      string
	ownerText, guestText string // what the owner and the guest have said in the room
}

func (c *virtualCluster) runAdminScenario(r *round) (func() error, error) {
	a := &adminScenario{virtualCluster: c, round: r, guestName: c.newOutsiderName("guest")}
	a.room = "room-of-" + a.guestName
	a.ownerText = "welcome"
	a.guestText = "secret" + a.guestName + "x"
	run := func(line string) func() error { return c.commandStep(r.victim, strings.Fields(line)...) }
	err := inOrder(a.revokeInvite, a.inviteGuestAndChat,
		run("set file-quota-cluster 50GiB"), run("upgrade"), run("user role "+moderatorName+" admin"),
		run("retention "+a.room+" 30 --yes"),
		a.deleteAndRestoreRoom,
		run("user suspend "+a.guestName), a.wantGuestSignedOut, run("user resume "+a.guestName), a.signInAgain,
		run("user logout "+a.guestName), a.wantGuestSignedOut, a.signInAgain,
		run("user offboard "+a.guestName+" --yes"), a.wantGuestSignedOut,
		run("user delete "+a.guestName+" --erase --confirm "+a.guestName), a.wantErased)
	if err != nil {
		return nil, err
	}
	bot := a.owner.name
	return noCleanup, inOrder(run("bot token "+bot), func() error { return a.wantSignedOut(a.owner) },
		run("room clean "+bot+" --spam --yes"), run("bot revoke "+bot))
}

// inviteIDs returns the valid invites.
func (a *adminScenario) inviteIDs() (ids []string, err error) {
	text, err := a.operate(a.victim, "", "invite", "list", "--json")
	var list struct{ Invites []struct{ ID string } }
	if err == nil {
		err = json.Unmarshal([]byte(text), &list)
	}
	for _, invite := range list.Invites {
		ids = append(ids, invite.ID)
	}
	return ids, err
}

func (a *adminScenario) revokeInvite() error {
	before, err := a.inviteIDs()
	if err != nil {
		return err
	}
	invite, err := a.operate(a.victim, "", "invite", "--uses", "50", "--expires", "30d")
	if err == nil {
		err = a.commandStep(a.victim, "invite", "revoke", invite)()
	}
	if err != nil {
		return err
	}
	after, err := a.inviteIDs()
	if err == nil && !slices.Equal(before, after) {
		err = fmt.Errorf("the invites were %v, and are %v after a new one was revoked", before, after)
	}
	return err
}

// codeOf returns the sign-up code of an invite in either form.
func codeOf(invite string) ([]byte, error) {
	if !strings.HasPrefix(invite, "https://") {
		parsed, err := trust.ParseInvitation(invite)
		return parsed.Code, err
	}
	_, code, _ := strings.Cut(invite, "#")
	return base64.RawURLEncoding.DecodeString(code)
}

// inviteGuestAndChat invites the guest, and makes the guest and the bot post in the bot's room.
func (a *adminScenario) inviteGuestAndChat() (err error) {
	if a.guest, err = a.newGuest(a.victim, a.guestName); err != nil {
		return err
	}
	if a.owner, err = a.newOutsideBot(a.victim, "owner"); err != nil {
		return err
	}
	room := chat.Where{Name: "#" + a.room}
	return a.awaitCall("a conversation with a guest", func() {
		a.owner.mustRequest(client.Request{Command: chat.ChangeRoom{Op: chat.CreateRoom, Room: room, Private: true}})
		a.owner.mustRequest(client.Request{Command: chat.ChangeRoom{Op: chat.InviteMember, Room: room, User: a.guestName}})
		a.owner.mustRequest(client.Request{Command: chat.Send{To: room.Name, Body: a.ownerText}})
		a.guest.mustRequest(client.Request{Command: chat.Send{To: room.Name, Body: a.guestText}})
	})
}

func (a *adminScenario) deleteAndRestoreRoom() error {
	path, err := a.createBackup(a.victim, a.round)
	if err != nil {
		return err
	}
	wantDeleted := func() {
		if r := a.owner.request(client.Request{Query: replica.History{With: "#" + a.room}}); r.Code == "" {
			a.owner.failf("#%s can be read after its deletion", a.room)
		}
	}
	return inOrder(a.commandStep(a.victim, "room", "delete", a.room, "--confirm", a.room),
		func() error { return a.awaitCall("a read of the deleted room", wantDeleted) },
		a.commandStep(a.victim, a.withIdentityFlags("room", "restore", a.room, "--from", path, "--with-members", "--yes")...),
		func() error { return a.wantRoom(a.guest, a.ownerText, a.guestText) })
}

func (a *adminScenario) wantRoom(reader *unrecordedClient, texts ...string) error {
	return a.awaitCall(reader.name+" to read the room", func() { reader.wantTexts("#"+a.room, texts) })
}

func (a *adminScenario) signInAgain() (err error) {
	login := client.Request{Command: chat.Login{Name: a.guestName, Takeover: true}}
	if a.guest, err = a.signInOutsider(a.victim, a.newOutsiderName("device"), login); err != nil {
		return err
	}
	return a.wantRoom(a.guest, a.ownerText, a.guestText)
}

func (a *adminScenario) wantGuestSignedOut() error { return a.wantSignedOut(a.guest) }

// wantSignedOut requires that a device's next read fails, and then stops its client.
func (a *adminScenario) wantSignedOut(o *unrecordedClient) error {
	defer o.shutDown()
	reply, err := o.client.Ask(o.ctx, replica.History{With: "#" + a.room}, false)
	code := reply.Code
	if rejected, is := errors.AsType[*client.NotAppliedError](err); is {
		code = rejected.Code
	}
	if code != string(session.NoSession) {
		return fmt.Errorf("%s was signed out, and its read gives the code %q and the error %v", o.name, code, err)
	}
	return nil
}

// wantErased checks the guest's erasure, and adds the guest's message to the words that must be gone from all disks at
// the end.
func (a *adminScenario) wantErased() error {
	a.team.moderator.expectErased(a.guestText, true)
	return a.wantRoom(a.owner, a.ownerText)
}
