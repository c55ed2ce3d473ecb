package released

// emailChapter covers the SMTP relay, users' addresses and emailed invites.
var emailChapter = chapter{"email", storyOpening + `
	! relay
	parleyd mail: --data n1
	parleyd mail test: ada@example.test --data n1 => 1
	parleyd mail set: --relay $RELAY --data n1 => 64
	parleyd mail set: --relay $RELAY --ca-file $CA --from chat@example.test --url http://localhost --data n1
	parleyd mail: --data n1

	bob email set: bob@example.test
	! receive LINK
	bob email confirm: $LINK
	bob email notifications: off
	bob email
	bob email remove: ada => 77
	bob email remove
	parleyd user remove-email: bob --data n1

	ada invite: --email cy@example.test
	parleyd invite: --email dan@example.test --data n1
	parleyd mail test: ada@example.test --data n1
	parleyd mail off: --data n1

	parleyd mail set: --relay $RELAY --ca-file $CA --from chat@example.test --url http://localhost --data n1
	ada invite: --email eve@example.test
	ada invite resend: eve@example.test
	parleyd invite resend: eve@example.test --data n1
	ada invite resend: nobody@example.test => 67
	ada email failures
	bob email failures => 77
	parleyd mail failures: --data n1
	parleyd mail resume: --data n1
`}
