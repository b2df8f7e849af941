/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a backup of a node's identity holds, and what is taken from one. */
#include "installer/system/identity.h"
#include "tests/unit/unit.h"

static const struct {
    const char *file, *text;
    unsigned mode;
    bool identity;
} files[] = {
    {"machine-id", "0123456789abcdef0123456789abcdef\n", 0644, true},
    {"ssh/ssh_host_ed25519_key", "ed25519\n", 0600, true},
    {"ssh/ssh_host_ed25519_key.pub", "public\n", 0644, true},
    {"ca/key.pem", "authority\n", 0600, true},
    {"ca/ca.pem", "certificate\n", 0644, true},
    {"vpn/node.key", "wireguard\n", 0640, true},
    {"vpn/anna.peer", "anna's\n", 0600, true},
    {"vpn/anna.address", "10.21.0.2\n", 0600, true},
    /* what is true of this installation only */
    {"vpn/applied", "digest\n", 0600, false},
    {"guests/dc1/settled.json", "{}\n", 0600, false},
    {"guests/dc1/kept.json", "{}\n", 0600, false},
    {"handover/dc1.age", "age\n", 0600, false},
    {"machine.json", "{}\n", 0600, false},
    {"events.jsonl", "{}\n", 0600, false},
};

static char *below(const char *top, const char *file)
{
    return rf_format("%s/%s", top, file);
}

static char *state_of_a_node(void)
{
    char *top = unit_directory();
    for (size_t i = 0; i < RF_COUNT(files); i++) {
        rf_autofree char *path = below(top, files[i].file), *above = rf_strdup(path);
        *strrchr(above, '/') = '\0';
        assert_int_equal(rf_make_dirs(above, 0700, NULL), 0);
        assert_int_equal(rf_write_file(path, files[i].text, strlen(files[i].text), 0600, NULL), 0);
    }
    return top;
}

static void the_identity_comes_back_and_nothing_else(void **state)
{
    (void)state;
    char id[] = "n1", yaml[] = "richtfest: 1\n";
    const rf_profile profile = {.text = yaml, .node.id = id};
    rf_autofree char *old = state_of_a_node(), *new = unit_directory();
    rf_autosecret char *text = NULL;
    rf_autojson json_t *identity = NULL;
    assert_int_equal(rf_identity_read(old, &profile, &text, NULL), 0);
    assert_int_equal(rf_identity_parse(text, "n1", &identity, NULL), 0);
    assert_string_equal(rf_json_string(identity, "profile"), yaml);
    assert_false(rf_identity_written(identity, new));
    assert_int_equal(rf_identity_write(identity, new, NULL), 0);
    assert_true(rf_identity_written(identity, new));
    for (size_t i = 0; i < RF_COUNT(files); i++) {
        rf_autofree char *path = below(new, files[i].file), *found = NULL;
        assert_int_equal(rf_exists(path), files[i].identity);
        if (!files[i].identity)
            continue;
        assert_int_equal(rf_read_file(path, 100, &found, NULL, NULL), 0);
        assert_string_equal(found, files[i].text);
        assert_int_equal(unit_mode(path), files[i].mode);
    }
    rf_autofree char *ca = below(new, "ca"), *vpn = below(new, "vpn"), *ssh = below(new, "ssh");
    assert_int_equal(unit_mode(ca), 0700);
    assert_int_equal(unit_mode(vpn), 0750);
    assert_int_equal(unit_mode(ssh), 0755);
    rf_remove_tree(old, NULL);
    rf_remove_tree(new, NULL);
}

static void without_host_keys_there_is_none(void **state)
{
    (void)state;
    char id[] = "n1", yaml[] = "";
    const rf_profile profile = {.text = yaml, .node.id = id};
    rf_autofree char *top = unit_directory(), *text = NULL;
    rf_error *error = NULL;
    assert_int_equal(rf_identity_read(top, &profile, &text, &error), -1);
    assert_error_has(error, "/ssh/ssh_host_ed25519_key is missing");
    rf_remove_tree(top, NULL);
}

/* Nobody looks into a backup before it is needed. */
static void a_damaged_file_is_said_and_not_left_out(void **state)
{
    (void)state;
    static const char *const damages[] = {"\xff\xfe\xfd\xfc", "key\0"};
    char id[] = "n1", yaml[] = "";
    const rf_profile profile = {.text = yaml, .node.id = id};
    for (size_t i = 0; i < RF_COUNT(damages); i++) {
        rf_autofree char *top = state_of_a_node(), *key = below(top, "vpn/node.key"), *text = NULL;
        rf_error *error = NULL;
        assert_int_equal(rf_write_file(key, damages[i], 4, 0640, NULL), 0);
        assert_int_equal(rf_identity_read(top, &profile, &text, &error), -1);
        assert_error_has(error, "/vpn/node.key is damaged");
        rf_remove_tree(top, NULL);
    }
}

#define DOCUMENT(node, more) "{\"richtfest_identity\": 1, \"node\": \"" node "\", \"files\": {" more "}}"
#define KEY "\"ssh/ssh_host_ed25519_key\": \"x\""

/* The file is encrypted and pinned; what is written all the same is only what a node has. */
static void others_are_refused(void **state)
{
    (void)state;
    static const struct {
        const char *text, *why;
    } rows[] = {
        {"", "the file is not an identity backup"},
        {"{\"richtfest_identity\": 2, \"node\": \"n1\"}", "the file is not an identity backup"},
        {DOCUMENT("n2", KEY), "the identity backup belongs to node n2, but the profile is for n1"},
        {DOCUMENT("n1", ""), "contains no host key"},
        {DOCUMENT("n1", KEY ", \"guests/dc1/settled.json\": \"{}\""), "contains guests/dc1/settled.json, which"},
        {DOCUMENT("n1", KEY ", \"../../etc/passwd\": \"x\""), "contains ../../etc/passwd, which"},
        {DOCUMENT("n1", KEY ", \"vpn/../../x.peer\": \"x\""), "contains vpn/../../x.peer, which"},
        {DOCUMENT("n1", KEY ", \"/machine-id\": \"x\""), "contains /machine-id, which"},
        {DOCUMENT("n1", KEY ", \"machine-id\": 1"), "contains machine-id, which"},
    };
    for (size_t i = 0; i < RF_COUNT(rows); i++) {
        rf_autojson json_t *identity = NULL;
        rf_error *error = NULL;
        assert_int_equal(rf_identity_parse(rows[i].text, "n1", &identity, &error), -1);
        assert_int_equal(rf_error_code(error), RF_BAD_PROFILE);
        assert_error_has(error, rows[i].why);
        assert_null(identity);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_identity_comes_back_and_nothing_else),
        cmocka_unit_test(without_host_keys_there_is_none),
        cmocka_unit_test(a_damaged_file_is_said_and_not_left_out),
        cmocka_unit_test(others_are_refused),
    };
    return cmocka_run_group_tests_name("installer/identity", tests, NULL, NULL);
}
