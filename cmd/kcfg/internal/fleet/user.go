package fleet

// UnknownUser explains, in every command and page, why overrides do not reach a client whose
// principal is unknown.
const UnknownUser = "A client that cannot determine its user, as with mTLS, gets no override for a named user; " +
	"set client.Principal in the application."
