package lua

// DeniedCallsSource is the script that tells which calls a user's ACL forbids. It touches no key, so it is run without a [Batch].
var DeniedCallsSource = load("denied_calls").source
