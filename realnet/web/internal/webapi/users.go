package webapi

import (
	"cmp"
	"fmt"
	"net/url"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/sys/tzdb"
)

func (a *API) teamName() string {
	hello := a.cfg.Gateway.Hello()
	return cmp.Or(hello.GetPolicy().GetTeamName(), hello.GetClusterName())
}

func (c *apiCall) authTest() (object, error) {
	id := c.userID(c.bot)
	return object{"url": c.pageURL(), "team": c.teamName(), "team_id": c.teamID(),
		"user": c.botName, "user_id": id, "bot_id": id, "is_enterprise_install": false}, nil
}

func (c *apiCall) teamDomain() string {
	if page, err := url.Parse(c.pageURL()); err == nil {
		return page.Hostname()
	}
	return ""
}

func (c *apiCall) teamInfo() (object, error) {
	domain := c.teamDomain()
	if cmp.Or(c.args["team"], c.teamID()) != c.teamID() || cmp.Or(c.args["domain"], domain) != domain {
		return nil, slackError("team_not_found", "")
	}
	return object{"team": object{"id": c.teamID(), "name": c.teamName(), "domain": domain, "url": c.pageURL(),
		"email_domain": "", "icon": object{"image_default": true}}}, nil
}

// formatProfile returns Slack's profile object. Like formatUser, it uses constants for fields that libraries require but
// Parley doesn't store.
func (c *apiCall) formatProfile(p chat.Person) object {
	name := cmp.Or(p.DisplayName, p.Name)
	profile := object{"real_name": name, "real_name_normalized": name, "display_name": p.Name,
		"display_name_normalized": p.Name,
		"title":                   p.Title, "status_text": p.Status, "status_emoji": "", "status_expiration": 0,
		"avatar_hash": "", "team": c.teamID()}
	if p.Bot {
		profile["bot_id"] = c.userID(p.UID)
	}
	return profile
}

func (c *apiCall) formatUser(p chat.Person) object {
	zone, err := tzdb.Load(p.Zone)
	if err != nil { // the profile has no time zone, but Slack's users always have one
		zone = time.UTC
	}
	label, offset := time.Now().In(zone).Zone()
	return object{"id": c.userID(p.UID), "team_id": c.teamID(), "name": p.Name,
		"real_name": cmp.Or(p.DisplayName, p.Name),
		"profile":   c.formatProfile(p), "deleted": p.Suspended, "is_admin": p.Admin,
		"is_restricted": p.Guest, "is_bot": p.Bot,
		"tz": zone.String(), "tz_label": label, "tz_offset": offset,
		"is_owner": false, "is_primary_owner": false, "is_ultra_restricted": false, "is_app_user": false, "updated": 0}
}

func (c *apiCall) listUsers() (object, error) {
	page, err := c.args.page(c.method, 1000)
	if err != nil {
		return nil, err
	}
	r, err := c.query(replica.ListPeople{After: page.after, Limit: page.limit})
	if err != nil {
		return nil, err
	}
	shown := []object{}
	next := ""
	for _, p := range r.People.List {
		shown = append(shown, c.formatUser(p))
		if r.People.More {
			next = p.Name
		}
	}
	return page.response("members", shown, next), nil
}

// findAccount finds an account by ID. It also finds authors that aren't listed anywhere, namely webhooks and deleted
// accounts, unless the bot is a guest.
func (c *apiCall) findAccount(id string) (p chat.Person, _ error) {
	var found bool
	err := c.withView(func(v botView) {
		uid := chat.UID(v.resolveIDs(id)[0])
		p, found = v.findAccount(uint64(uid))
		if !found && v.state.Sees(v.bot, uid) && !v.state.IsGuest(v.bot) && !v.state.Erasure().IsErased(uid) {
			name, _ := v.state.Name(uid)
			p = chat.Person{UID: uid, Name: name, Bot: v.state.Bots().IsIntegration(uid),
				Suspended: !v.state.Bots().HasToken(uid)}
			found = true
		}
	})
	if !found {
		return p, cmp.Or(err, errNoUser)
	}
	return p, nil
}

// maxUsersPerLookup limits the "users" argument of users.info.
const maxUsersPerLookup = 100

// userInfo implements users.info, for either one user or a list of users.
func (c *apiCall) userInfo() (object, error) {
	ids := listArgument(c.args["users"])
	if c.args["user"] != "" || len(ids) == 0 {
		if len(ids) > 0 {
			c.warn("argument_ignored", "users is ignored when user is set")
		}
		p, err := c.findAccount(c.args["user"])
		return object{"user": c.formatUser(p)}, err
	}
	if len(ids) > maxUsersPerLookup {
		return nil, slackError("too_many_users", fmt.Sprintf("users can list at most %d IDs", maxUsersPerLookup))
	}
	var users []object
	for _, id := range ids {
		p, err := c.findAccount(id)
		if err != nil {
			return nil, err
		}
		users = append(users, c.formatUser(p))
	}
	return object{"users": users}, nil
}

func (c *apiCall) userProfile() (object, error) {
	p, err := c.findAccount(cmp.Or(c.args["user"], c.userID(c.bot)))
	return object{"profile": c.formatProfile(p)}, err
}

// lookUpByEmail fails as it does in Slack for an app that may not read email addresses.
func (c *apiCall) lookUpByEmail() (object, error) {
	return nil, slackError("missing_scope",
		"users.lookupByEmail is not supported, because bots cannot read email addresses. Find users with users.list")
}

func (c *apiCall) botInfo() (object, error) {
	p, err := c.findAccount(cmp.Or(c.args["bot"], c.userID(c.bot)))
	if err != nil || !p.Bot {
		return nil, remapError(cmp.Or(err, errNoUser), "user_not_found", "bot_not_found")
	}
	id := c.userID(p.UID)
	return object{"bot": object{"id": id, "user_id": id, "name": p.Name, "app_id": c.appID(), "deleted": p.Suspended,
		"updated": 0, "icons": object{}}}, nil
}
