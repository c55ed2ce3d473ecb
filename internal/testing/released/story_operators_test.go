package released

// The chapters in which operators use parleyd.

var operatorsChapter = chapter{"operators", storyOpening + `
	parleyd upgrade: --data n1
	parleyd set: max-body 40 --data n1
	ada send: bob this text has more bytes than the setting allows => 65
	parleyd invite: --uses 2 --data n1
	! keep INVITE ` + storyLink + `
	cleo join: $INVITE --name cleo --label desk
	parleyd user suspend: cleo --data n1
	parleyd user suspend: nobody --data n1 => 1
	cleo whoami => 77
	parleyd user resume: cleo --data n1
	parleyd user passwd: cleo --data n1 < new-pw
	cleo login: cleo --label desk --password-file new-pw
	cleo room create: left
	cleo room invite: left bob
	cleo room create: empty
	cleo room invite: empty bob
	parleyd user delete: cleo --data n1 => 64
	parleyd user delete: cleo --yes --data n1
	ada list

	parleyd invite: --uses 2 --data n1
	! keep INVITE ` + storyLink + `
	parleyd invite list: --data n1
	parleyd invite revoke: $INVITE --data n1
	dan join: $INVITE --name dan => 77
	parleyd room owner: left bob --data n1
	parleyd room archive: left --yes --data n1 => 1
	parleyd room archive: empty --yes --data n1
	parleyd room list: --data n1
	parleyd room clean: cleo --yes --data n1
	parleyd user logout: bob --data n1
	parleyd user reset: bob --data n1
	! keep LINK ` + storyLink + `
	bob reset: $LINK --label desk
	parleyd retention: 365 --data n1 => 64
	parleyd retention: 365 --all-rooms --yes --data n1
	parleyd retention: --data n1
	parleyd retention: off --data n1

	parleyd set: max-body 4096 --data n1
	parleyd import slack: slack --match match.txt --no-invites --data n1
	parleyd import slack: plan.txt --data n1 => 1
	bob history: #plans
	parleyd export: all.zip --private --data n1
	parleyd export: all.zip --data n1 => 78
	parleyd backup create: before.backup --data n1
	parleyd room delete: plans --data n1 => 64
	parleyd room delete: plans --confirm plans --data n1
	bob history: #plans => 67

	parleyd room restore: nowhere --from before.backup --owner bob --yes --data n1 => 1
	parleyd room restore: plans --from before.backup --owner bob --yes --data n1
	bob history: #plans
	parleyd room delete: plans --confirm plans --data n1
	parleyd room restore: plans --from before.backup --with-members --yes --data n1
	bob room members: plans

	parleyd user rescue: bob --data n1
	! keep LINK ` + storyLink + `
	phone reset: $LINK --label phone
	bob factor add
	parleyd user reset-factors: bob --data n1
	parleyd user offboard: bob --to ada --yes --data n1
	parleyd user delete: bob --erase --confirm bob --data n1
	parleyd user list: --data n1
	ada actions
`}

// The bucket and the provider are the test's own. The server has no page, so it orders no certificate.
var servicesChapter = chapter{"services", `
	parleyd init: --name n1 --peers n1=$N1 --data n1 --login-policy multi
	! serve n1
	parleyd domain renew: --data n1 => 1
	parleyd domain set: localhost --acme-directory https://$N4/acme --data n1 => 64
	parleyd domain set: chat.test --acme-directory https://$N4/acme --data n1
	parleyd domain renew: --data n1
	parleyd domain off: --data n1
	parleyd domain: --data n1 => 1

	! bucket
	! write n1/bucket-credentials AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test
	parleyd files bucket: $BUCKET/none?region=test --data n1 => 1
	parleyd files bucket: $BUCKET/files?region=test --data n1
	parleyd files bucket: off --data n1

	! provider
	! write secret '$SECRET'
	parleyd sso set: --issuer $PROVIDER --data n1 => 64
	parleyd sso set: --issuer $PROVIDER --client-id $CLIENT --client-secret-file secret --url http://localhost --data n1
	parleyd sso: --data n1
	ada signup: ada --label desk
	bob signup: bob --label desk
	cleo signup: cleo --label desk
	parleyd user role: ada admin --data n1
	bob user unlink: ada => 77
	! link bob
	! link cleo
	ada user unlink: bob
	parleyd user unlink: cleo --data n1
	cleo whoami => 77
	parleyd sso off: --yes --data n1
	parleyd sso: --data n1
	ada actions
`}

var backupsChapter = chapter{"backups", `
	parleyd init: --name n1 --peers n1=$N1 --data n1 --send-rate 0 --login-policy multi
	! serve n1
	ada signup: ada --label desk
	ada send: ada 'before the backup'
	ada send: ada --file plan.txt
	parleyd backup create: chat.backup --data n1
	parleyd backup create: chat.backup --data n1 => 78
	parleyd backup verify: chat.backup
	parleyd backup verify: plan.txt => 1
	ada send: ada 'after the backup'
	! stop n1
	parleyd verify: --deep --data n1

	parleyd backup restore: plan.txt --name n1 --peers n1=$N2 --data n2 => 1
	parleyd backup restore: chat.backup --name n1 --peers n1=$N2 --data n2
	! serve n2
	! set SERVERS $N2
	phone login: ada --label phone
	phone history: ada

	parleyd confirm-restore: --data n2 => 64
	parleyd confirm-restore: --yes --data n2
	! stop n2

	// A restore leaves the files out, and they come back later.
	parleyd backup restore: chat.backup --without-files --name n1 --peers n1=$N3 --data n3
	! serve n3
	! set SERVERS $N3
	! await parleyd files: --json --data n3 ~ "lost":true
	! keep FILE "id":(\d+)
	parleyd files lost: $FILE --data n3 => 64
	parleyd files lost: $FILE --yes --data n3
	desk login: ada --label desk
	desk download: ada 2 => 67
	parleyd files import: chat.backup --data n3
	! await parleyd files: --json --data n3 ~ "files":\[\]
	desk download: ada 2 --output saved.txt

	// A pod with an empty volume joins the restored cluster.
	parleyd found join: --data n4 => 78
	! found n4 --founders $N3,$N4 --advertise $N4
	parleyd invite server: --data n3
	! keep TOKEN (\S+)
	! write token $TOKEN
	parleyd found join: --data n4 < token
`}

var clusterChapter = chapter{"cluster", `
	parleyd init: --name n1 --peers n1=$N1,n2=$N2,n3=$N3 --data n1
	! keep TOKEN (\S+)
	parleyd init: --name n2 --cluster nonsense --data n2 => 64
	parleyd init: --name n2 --cluster $TOKEN --data n2
	parleyd init: --name n3 --cluster $TOKEN --data n3
	! start n1
	! start n2
	! start n3
	! set SERVERS $N1,$N2,$N3
	! await parleyd status: --json --data n1 ~ "health":"ok"
	ada signup: ada --label desk
	ada send: ada 'on three servers'

	! await parleyd lead: n2 --data n1 ~ n2
	parleyd lead: n1 --data n1
	parleyd lead: n9 --data n1 => 1

	parleyd condemn: --data n3 => 78
	! stop n3
	parleyd condemn: --data n3

	parleyd members remove: n3 --data n1
	parleyd members confirm-deleted: n3 --data n1
	parleyd members remove: n9 --data n1 => 1
	parleyd invite server: --data n1
	! keep TOKEN (\S+)
	parleyd join: nonsense --no-serve --advertise $N4 --data n4 => 64
	parleyd join: $TOKEN --no-serve --advertise $N4 --data n4
	parleyd found check: --keep $N1,$N2,$N4 --stop $N3
	parleyd found check: --keep $N1 --stop $N2 => 1

	! kill n2
	! kill n1
	parleyd recover: --data n1
	! serve n1
	! set SERVERS $N1
	ada history: ada
`}
