package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"syscall"

	"github.com/spf13/pflag"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/internal/sys/host"
	"parley/internal/terminal/shell"
	"parley/realnet"
	"parley/realnet/serverdir"
)

// This file persists a server's address flags across restarts, once they have been shown to work.
//
// Flags that weaken security or record data, such as --insecure, --diary, --profiles, --peer and --web-proxy, are never
// remembered, because operators expect to turn them off by omitting them. The advertised address is stored in the
// member list, and the domain in the replicated state.

// listenFor is the key under which the advertised address is stored alongside --listen. If the advertised address
// changes, the remembered --listen is dropped.
const listenFor = "listen-for"

// addressMemory merges the command line with the address flags that the server remembers from earlier starts.
type addressMemory struct {
	flags *pflag.FlagSet
	data  string

	givenFlags   setup.Remembered // flags on the command line; an empty value clears the flag
	storedFlags  setup.Remembered // flags remembered from earlier starts
	changes      setup.Remembered // updates to store
	listenErrors map[string]error // why listening failed, by flag name
	readErr      error            // why the stored flags couldn't be read

	flagsNeedingProxy []string // web flags skipped in this run because they need --web-proxy
	webErr            error    // why all remembered web flags are ignored in this run
}

func (m *addressMemory) value(name string) string {
	if flag := m.flags.Lookup(name); flag != nil {
		return flag.Value.String()
	}
	return ""
}

// setFlags sets the named flags to the given values for this run.
func (m *addressMemory) setFlags(values setup.Remembered, names ...string) {
	for _, name := range names {
		if flag := m.flags.Lookup(name); flag != nil {
			_ = flag.Value.Set(values[name]) // these flags accept any string
		}
	}
}

// readCommandLine records which address flags were passed on the command line. Calls after the first do nothing.
func (m *addressMemory) readCommandLine() error {
	if m.givenFlags != nil {
		return nil
	}
	m.givenFlags = setup.Remembered{}
	for _, name := range setup.AddressFlags {
		switch value := m.value(name); {
		case !m.flags.Changed(name), name == "listen" && value == "":
		case name == "listen":
			m.givenFlags[name] = value
		case value == "", value == setup.Default, value == setup.Off && !slices.Contains(setup.PortFlags, name):
			m.givenFlags[name] = ""
		case name == "web-cert" || name == "web-key":
			whole, err := setup.Absolute(value)
			if err != nil {
				return cli.Usage("--%s: %v", name, err)
			}
			m.givenFlags[name] = whole
		default:
			m.givenFlags[name] = value
		}
	}
	return nil
}

// apply sets omitted flags to the values remembered for the server in data. checkPage validates the web flags.
func (m *addressMemory) apply(data string, checkPage func() error) error {
	if err := m.readCommandLine(); err != nil {
		return err
	}
	m.data = data
	m.changes = m.givenFlags.With(nil)
	m.listenErrors = map[string]error{}
	m.storedFlags, m.readErr = setup.Recall(data)
	m.chooseListen()
	m.setFlags(m.storedFlags.With(m.changes), setup.AddressFlags...)
	if home, err := serverdir.LoadHome(data); err == nil && m.givenFlags["listen"] == setup.Default {
		m.setFlags(setup.Remembered{"listen": m.advertised(home)}, "listen")
	}
	return m.chooseWebFlags(checkPage)
}

func (m *addressMemory) advertised(home *serverdir.Home) string {
	return cmp.Or(m.value("advertise"), home.Address(home.ID))
}

func (m *addressMemory) chooseListen() {
	home, err := serverdir.LoadHome(m.data)
	if err != nil {
		return // starting the server reports the error
	}
	advertised := m.advertised(home)
	listen := m.givenFlags["listen"]
	if listen == setup.Default {
		listen = advertised
	}
	switch {
	case listen == "" && m.storedFlags[listenFor] == advertised:
	case listen == "" || listen == home.ListenFor(advertised):
		m.changes["listen"] = ""
		m.changes[listenFor] = ""
	default:
		m.changes["listen"] = listen
		m.changes[listenFor] = advertised
	}
}

// chooseWebFlags decides the values of the web flags, which depend on each other. A command line that is valid on its
// own never fails because of remembered values.
func (m *addressMemory) chooseWebFlags(check func() error) error {
	try := func(values setup.Remembered) error {
		m.setFlags(values, setup.WebFlags...)
		return check()
	}
	m.flagsNeedingProxy = nil
	m.webErr = nil
	m.forgetDependents()
	alone := try(m.givenFlags)
	switch web := m.storedFlags.With(m.givenFlags)["web"]; {
	case web == setup.Off && (m.givenFlags["web"] == setup.Off || !m.hasWebFlags()):
		// With the web app off, the other web flags aren't validated, so they can be cleared but not stored.
		for _, name := range setup.WebFlags[1:] {
			if m.changes[name] != "" {
				delete(m.changes, name)
			}
		}
		return try(setup.Remembered{"web": setup.Off})
	case m.givenFlags["web"] != "" && alone == nil:
		// A valid command line with --web replaces the whole web configuration, as it did in version 0.2.
		m.forget(setup.WebFlags...)
		return nil
	case web == setup.Off: // other web flags turn the web app back on
		m.forget("web")
	}
	err := try(m.applicableFlags())
	if _, keyGiven := m.givenFlags["web-key"]; err != nil && m.givenFlags["web-cert"] != "" && !keyGiven && alone == nil {
		m.forget("web-key") // the new certificate file includes its key
		err = try(m.applicableFlags())
	}
	switch {
	case err == nil || !slices.ContainsFunc(setup.WebFlags, m.isRemembered):
		return err
	case alone != nil:
		return cli.Fail(cli.ExitUsage, err, m.webFlagsHint())
	}
	m.webErr = err
	return try(m.givenFlags)
}

func (m *addressMemory) behindProxy() bool { return m.flags.Changed("web-proxy") }

func (m *addressMemory) hasWebFlags() bool {
	return slices.ContainsFunc(setup.WebFlags, func(name string) bool { return m.givenFlags[name] != "" })
}

// forget drops the remembered values of the named flags, keeping only what the command line specifies.
func (m *addressMemory) forget(names ...string) {
	for _, name := range names {
		m.changes[name] = m.givenFlags[name]
	}
}

// forgetDependents drops remembered flags that depend on a flag that is being turned off.
func (m *addressMemory) forgetDependents() {
	turnedOff := func(name string) bool {
		value, named := m.givenFlags[name]
		return named && value == "" && m.storedFlags[name] != ""
	}
	if turnedOff("web-url") {
		m.forget("web-name")
	}
	if turnedOff("web-cert") {
		m.forget("web-key", "web-name")
		if !m.behindProxy() {
			m.forget(m.flagsNeedingTLS()...)
		}
	}
}

// flagsNeedingTLS returns the remembered flags that are invalid without a certificate or a proxy.
func (m *addressMemory) flagsNeedingTLS() []string {
	return slices.DeleteFunc([]string{"web", "web-url"}, func(name string) bool {
		return !m.isRemembered(name) ||
			(name == "web" && (m.storedFlags[name] == setup.Off || realnet.IsLoopbackAddress(m.storedFlags[name])))
	})
}

// applicableFlags returns the flag values that are compatible with the presence or absence of --web-proxy in this run.
// The other values stay remembered.
func (m *addressMemory) applicableFlags() setup.Remembered {
	values := m.storedFlags.With(m.changes)
	switch {
	case m.behindProxy():
		values["web-name"] = m.givenFlags["web-name"]
	case values["web-cert"] == "":
		m.flagsNeedingProxy = m.flagsNeedingTLS()
		for _, name := range m.flagsNeedingProxy {
			values[name] = ""
		}
	}
	return values
}

// isRemembered reports whether a flag's value comes from an earlier start.
func (m *addressMemory) isRemembered(name string) bool {
	_, changed := m.changes[name]
	return !changed && m.storedFlags[name] != ""
}

// formatFlags formats those of the named flags that are remembered as command-line arguments.
func (m *addressMemory) formatFlags(names ...string) (line string) {
	for _, name := range names {
		if m.isRemembered(name) {
			line += cli.Either(line == "", "", " ") + "--" + name + " " + shell.Word(m.storedFlags[name])
		}
	}
	return line
}

func (m *addressMemory) webFlagsHint() string {
	return fmt.Sprintf("%s is remembered from an earlier start. Start the server once with new values, or with --web-cert off --web-url off --web default",
		m.formatFlags(setup.WebFlags...))
}

// howToClear returns the command-line arguments that clear a remembered flag.
func howToClear(name, value string) string {
	switch {
	case name == "listen" || name == "domain-listen" || value == setup.Off:
		return "--" + name + " default"
	case name == "web" || name == "metrics":
		return "--" + name + " off, or --" + name + " default"
	case name == "web-key":
		return "--web-cert off"
	}
	return "--" + name + " off"
}

// probe tries to listen on the addresses of the named flags, and records the results in listenErrors.
func (m *addressMemory) probe(ctx context.Context, names ...string) {
	ctx, stop := context.WithTimeout(ctx, setup.LookupTimeout)
	defer stop()
	for _, name := range names {
		if address := m.value(name); address != "" && address != setup.Off {
			l, err := host.Listen(ctx, address)
			m.listenErrors[name] = err
			if err == nil {
				_ = l.Close()
			}
		}
	}
}

// save stores the changed flags that work, and calls complain for each flag that doesn't.
func (m *addressMemory) save(complain func(text string, err error)) (saved setup.Remembered) {
	saved = m.changes.With(nil)
	for _, name := range setup.AddressFlags {
		switch err := m.listenErrors[name]; {
		case name == "web" && m.webErr != nil && m.hasWebFlags():
			complain("the new web flags are not remembered, because they conflict with the remembered ones",
				m.webErr)
		case err == nil:
			continue
		case m.isRemembered(name):
			complain(fmt.Sprintf("%s is remembered from an earlier start, but doesn't work. To clear it, start the server once with %s",
				m.formatFlags(name), howToClear(name, m.storedFlags[name])), err)
			continue
		default:
			complain(fmt.Sprintf("--%s %s doesn't work, so it is not remembered", name, shell.Word(m.value(name))), err)
		}
		maps.DeleteFunc(saved, func(flag, _ string) bool {
			dependsOnIt := (name == "web" && slices.Contains(setup.WebFlags, flag)) ||
				(name == "listen" && flag == listenFor)
			return flag == name || dependsOnIt
		})
	}
	// Don't overwrite a file that couldn't be read, because it also holds the backup schedule.
	err := m.readErr
	if err == nil {
		err = setup.Remember(m.data, saved)
	}
	if err != nil {
		complain("cannot remember the address flags. If "+setup.RememberedFile(m.data)+" is corrupt, remove it and pass all flags again", err)
		return nil
	}
	return saved
}

// keep stores the flags that work and logs all remembered flags. Call it once the server has opened its directory and
// its port.
func (m *addressMemory) keep(ctx context.Context, server *realnet.Server, log *slog.Logger) {
	m.probe(ctx, "web", "domain-listen")
	saved := m.save(func(text string, err error) { log.Error(text, "err", err) })
	if home, err := serverdir.LoadHome(m.data); err == nil {
		log.Info("using the remembered address. To change it, pass --advertise HOST:PORT or --listen HOST:PORT",
			"advertise", m.advertised(home), "listen", server.Addr())
	}
	for _, name := range setup.AddressFlags {
		value, changed := saved[name]
		switch {
		case m.isRemembered(name):
			log.Info("using a flag remembered from an earlier start",
				"flag", m.formatFlags(name), "to_clear", howToClear(name, m.storedFlags[name]))
		case value != "":
			log.Info("remembered a flag for later starts",
				"flag", "--"+name+" "+shell.Word(value), "to_clear", howToClear(name, value))
		case changed && m.storedFlags[name] != "":
			log.Info("cleared a remembered flag", "flag", "--"+name+" "+shell.Word(m.storedFlags[name]))
		}
	}
	if len(m.flagsNeedingProxy) > 0 {
		log.Warn("the web app is reachable only from this machine, because --web-proxy is never remembered. Pass it at every start, or clear the flags that require it: --web default --web-url off",
			"ignored", m.formatFlags(m.flagsNeedingProxy...))
	}
}

// warning wraps the function that serves the web app, so that the server's status shows a warning if the remembered web
// flags can't be used.
func (m *addressMemory) warning(serve func(context.Context, *realnet.Gateway)) func(context.Context, *realnet.Gateway) {
	var text string
	switch {
	case m.webErr != nil:
		text = fmt.Sprintf("the web app is ignoring its remembered flags: %v. %s", m.webErr, m.webFlagsHint())
	case len(m.flagsNeedingProxy) > 0 && serve != nil:
		text = "the proxy cannot reach the web app, because " + m.formatFlags(m.flagsNeedingProxy...) + " requires --web-proxy. Pass it at every start. If there is no longer a proxy, start the server once with --web default --web-url off"
	default:
		return serve
	}
	return func(ctx context.Context, g *realnet.Gateway) {
		g.Warn("remembered", cli.OneLine(text))
		serve(ctx, g)
	}
}

// leave stores the flags for the first start of a newly created server. It ignores permission errors from listening,
// because a system service may bind ports that this user can't.
func (m *addressMemory) leave(ctx context.Context, complain func(text string, err error)) {
	m.probe(ctx, setup.PortFlags...)
	if m.changes["listen"] != "" {
		m.probe(ctx, "listen")
	}
	for name, err := range m.listenErrors {
		if errors.Is(err, syscall.EACCES) {
			delete(m.listenErrors, name)
		}
	}
	m.save(complain)
}

// listenRemedy returns a hint if the server uses a remembered --listen address that differs from its advertised one.
// Otherwise it returns "".
func (m *addressMemory) listenRemedy() string {
	home, err := serverdir.LoadHome(m.data)
	if err != nil || m.givenFlags["listen"] != "" {
		return ""
	}
	advertised := m.advertised(home)
	if listen := cmp.Or(m.value("listen"), home.ListenFor(advertised)); listen != advertised {
		return fmt.Sprintf(
			"--listen %s is remembered from an earlier start. To change it, start the server once with another address, or with --listen default to use %s",
			shell.Word(listen), advertised,
		)
	}
	return ""
}

// explain adds a hint to a fatal listen error if the address came from a remembered --listen.
func (m *addressMemory) explain(err error) error {
	exit, _ := errors.AsType[*cli.Error](err)
	op, ok := errors.AsType[*net.OpError](err)
	cannotListenOnPort := ok && op.Op == "listen" && op.Net != "unix"
	if cannotListenOnPort && exit != nil && m.listenRemedy() != "" {
		return cli.Fail(exit.Code, err, "check whether the server is already running. "+m.listenRemedy())
	}
	return err
}
