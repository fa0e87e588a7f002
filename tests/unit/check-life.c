/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * check-life.c: a model of one volume at a mirror follows the table of life.c.
 * Commands come in any order, and each step can be interrupted.
 */
#include "base/json-lists.h"
#include "base/schema-json.h"
#include "check-suite.h"
#include "splitmix.h"
#include "duetctl/mirror/entry.c"
#include "duetctl/mirror/life.c"
#include "duetctl/migrate/migrate.h"
#include "duetctl/mirror/mirror.h"

enum { MIXTURE = 0 }; /* the content during a round or a rollback */

/* Each content is a number. */
struct model {
  struct entry *entry;
  unsigned content, newest_state, last_number;
  unsigned served; /* what clients have left, until a state has it, or 0 */
  bool has_old_name, is_ordinary, rolls_back;
};

static void
replace_content (struct model *model, unsigned content)
{
  ck_assert_msg (model->served == 0, "served content is replaced");
  ck_assert (!model->is_ordinary && !model->has_old_name);
  model->content = content;
}

/* Does what promote.c does in this phase.  Only a rollback has a middle. */
static void
run_step (struct model *model, bool completes)
{
  switch (life_phase (model->entry)) {
  case LIFE_ROLLBACK:
    replace_content (model, completes ? model->newest_state : MIXTURE);
    model->rolls_back = !completes;
    break;
  case LIFE_UNDO_ROLLBACK: model->rolls_back = false; break;
  case LIFE_RENAME:
  case LIFE_UNDO_RENAME: model->has_old_name = true; break;
  case LIFE_ORDINARY:
    ck_assert (model->has_old_name && model->content != MIXTURE);
    model->is_ordinary = true;
    break;
  case LIFE_COPY:
  case LIFE_UNDO_COPY:
    ck_assert (model->has_old_name);
    model->is_ordinary = false;
    break;
  case LIFE_RENAME_BACK:
  case LIFE_UNDO_RENAME_BACK: model->has_old_name = false; break;
  case LIFE_SAVE:
    ck_assert (!model->is_ordinary && !model->has_old_name);
    ck_assert (model->content != MIXTURE);
    model->newest_state = model->content;
    model->served = 0;
    break;
  default: ck_abort_msg ("this phase has no step");
  }
}

/* Sets the fields as round.c does if it has no segments. */
static void
note_round (struct entry *entry, bool completes)
{
  life_forget_content (entry);
  if (!completes)
    return;
  entry->is_writing = entry->compares = false;
  entry->has_duration = true;
}

#define render(one) schema_render (AS (entry, one))

/* Frees STORED. */
static struct entry *
load (json_t *stored)
{
  struct entry *entry = entry_new ();

  schema_take (AS (entry, entry), stored);
  return entry;
}

static bool
is_stored_as (const struct entry *entry, const json_t *expected)
{
  json_auto_t *stored = render (entry);

  return json_equal (stored, expected);
}

static void
run_command (struct model *model, enum life_command command, bool completes)
{
  json_auto_t *before = render (model->entry);

  /* Each command is a new process, which reads the catalog. */
  schema_parse (AS (entry, model->entry), before);
  ck_assert (!old_return_rescue (model->entry));
  enum life_phase next = life_next (life_phase (model->entry), command);

  if (next == LIFE_REFUSED) {
    ck_assert (!life_apply (model->entry, command));
    ck_assert (is_stored_as (model->entry, before));
    return;
  }
  if (command == LIFE_STEP)
    run_step (model, completes);
  if (command == LIFE_STEP && !completes)
    return;
  if (command == LIFE_ROUND || command == LIFE_EXPIRE) {
    ck_assert (!model->rolls_back);
    ck_assert ((command == LIFE_EXPIRE) == has_key (before, "deleted"));
    replace_content (model, completes ? ++model->last_number : MIXTURE);
    model->newest_state = completes ? model->content : model->newest_state;
  }
  if (command == LIFE_ROUND)
    note_round (model->entry, completes);
  life_apply (model->entry, command);
  /* An undo takes a deleted volume back to LIFE_DELETED. */
  if (next == LIFE_MIRRORED && command == LIFE_STEP &&
      has_key (before, "deleted"))
    next = LIFE_DELETED;
  ck_assert_int_eq (life_phase (model->entry), next);
  /* The administrator has agreed to lose the writes, also the last ones. */
  if (command == LIFE_UNDO)
    model->served = 0;
}

static void
write_as_client (struct model *model)
{
  if (!model->is_ordinary)
    return;
  model->content = ++model->last_number;
  if (life_phase (model->entry) != LIFE_UNDO_COPY)
    model->served = model->content;
}

static void
finish (struct model *model)
{
  for (int steps = 0; life_allows (model->entry, LIFE_STEP); steps++) {
    ck_assert_int_lt (steps, 3);
    run_command (model, LIFE_STEP, true);
  }
}

/* An earlier release makes no state.  The first command after the upgrade
 * does that, whichever it is.
 */
static void
return_as_earlier_release (struct model *model)
{
  if (life_phase (model->entry) != LIFE_PROMOTED)
    return;
  json_t *stored = render (model->entry);

  json_object_del (stored, "saves_returns");
  json_object_del (stored, "promoted");
  json_object_del (stored, "took_s");
  schema_take (AS (entry, model->entry), stored);
  model->is_ordinary = model->has_old_name = false;
  old_return_rescue (model->entry);
  ck_assert_int_eq (life_phase (model->entry), LIFE_SAVE);
}

START_TEST (only_an_undo_loses_served_content)
{
  json_t *stored = json_pack ("{s:s, s:[i], s:i}", "volume", "vm1", "states", 1,
                              "took_s", 0);
  struct model model = { load (stored), 1, 1, 1, .served = 0 };
  uint64_t seed = (uint64_t) _i;
  bool was_seen[LIFE_PHASES] = { false };

  for (int i = 0; i < 3000; i++) {
    uint64_t choice = splitmix_next (&seed) % (LIFE_COMMANDS + 5);

    if (choice == LIFE_COMMANDS + 4)
      return_as_earlier_release (&model);
    else if (choice >= LIFE_COMMANDS + 2)
      write_as_client (&model);
    else
      run_command (
        &model, choice < LIFE_COMMANDS ? (enum life_command) choice : LIFE_STEP,
        splitmix_next (&seed) % 3 != 0);
    was_seen[life_phase (model.entry)] = true;
    if (splitmix_next (&seed) % 50 != 0)
      continue;
    /* From each phase, a promotion serves the newest content. */
    unsigned newest = model.served;

    finish (&model);
    run_command (&model, LIFE_PROMOTE, true);
    finish (&model);
    ck_assert (life_phase (model.entry) == LIFE_PROMOTED && model.is_ordinary);
    ck_assert (newest == 0 || model.content == newest);
  }
  for (int phase = LIFE_MIRRORED; phase < LIFE_PHASES; phase++)
    ck_assert_msg (was_seen[phase], "phase %d was not reached", phase);
  entry_free (model.entry);
}
END_TEST

/* Earlier releases have the same steps for a return and for an undo. */
START_TEST (earlier_catalogs_keep_their_phases)
{
  static const struct {
    const char *step;
    enum life_phase phase;
  } earlier[] = {
    { NULL, LIFE_PROMOTED },   { "rollback", LIFE_ROLLBACK },
    { "rename", LIFE_RENAME }, { "ordinary", LIFE_ORDINARY },
    { "copy", LIFE_COPY },     { "rename-back", LIFE_RENAME_BACK },
  };

  for (size_t i = 0; i < sizeof earlier / sizeof earlier[0]; i++) {
    json_t *stored = json_pack ("{s:s, s:i, s:s*}", "promoted", "vm1",
                                "deleted", 1, "step", earlier[i].step);
    struct entry *entry = load (stored);

    ck_assert_int_eq (life_phase (entry), earlier[i].phase);
    entry_free (entry);
  }
}
END_TEST

/* Other releases read and write the same catalog. */
START_TEST (an_entry_keeps_its_keys)
{
  json_auto_t *expected = json_loads (
    "{\"id\": \"00000000000000a1\", \"volume\": \"vm1\", \"group\": \"\", "
    "\"copy\": \"m.vm1.1\", \"states\": [7], \"segments\": [], "
    "\"dropped\": [], \"written\": false, \"damaged\": 0, \"took_s\": 0, "
    "\"summing\": [7, 0, 65536, -2], \"settings\": null, "
    "\"promoted\": \"vm1\", \"step\": \"newer\", \"newer\": [1]}",
    0, NULL);
  struct entry *entry = entry_new ();

  ck_assert (schema_parse (AS (entry, entry), expected));
  ck_assert_int_eq (life_phase (entry), LIFE_PROMOTED);
  ck_assert_uint_eq (entry->summing.value, UINT64_MAX - 1);
  /* A missing key means the same as these values. */
  json_object_del (expected, "dropped");
  json_object_del (expected, "written");
  json_object_del (expected, "damaged");
  ck_assert (is_stored_as (entry, expected));
  entry->is_writing = true;
  entry->has_duration = false;
  json_object_set_new (expected, "writing", json_true ());
  json_object_del (expected, "took_s");
  ck_assert (is_stored_as (entry, expected));
  entry_free (entry);
}
END_TEST

/* An entry that is not valid makes the whole catalog count as damaged. */
START_TEST (a_new_entry_is_valid)
{
  struct entry *entry = entry_new ();
  AUTO (entry, loaded) = {};

  entry_set_text (entry->volume, "vm1");
  entry_set_text (entry->copy, "m.vm1.1");
  ck_assert (schema_take (AS (entry, &loaded), render (entry)));
  /* The other site chooses the id.  This one is cut within a character. */
  entry_set_text (entry->id, "000000000000000\xc3\xa4");
  ck_assert (schema_take (AS (entry, &loaded), render (entry)));
  ck_assert_str_eq (loaded.id, entry->id);
  entry_free (entry);
}
END_TEST

/* Root uses the names in paths. */
START_TEST (a_damaged_entry_is_not_valid)
{
  static const char *const keys[] = { "copy", "volume", "promoted" };
  static const char *const needed[] = { "copy", "volume", "id", "states",
                                        "segments" };
  AUTO (entry, entry) = { .volume = "vm1", .copy = "m.vm1.1" };
  AUTO (entry, loaded) = {};
  json_auto_t *wrong = json_pack ("[s, s, i, o]", "../x", "", 1,
                                  json_sprintf ("%0*d", CONF_VOLUME, 0));

  for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
    list_foreach (value, wrong) {
      json_t *stored = render (&entry);

      json_object_set (stored, keys[i], value);
      ck_assert (!schema_take (AS (entry, &loaded), stored));
    }
  for (size_t i = 0; i < sizeof needed / sizeof needed[0]; i++) {
    json_t *stored = render (&entry);

    json_object_del (stored, needed[i]);
    ck_assert (!schema_take (AS (entry, &loaded), stored));
  }
}
END_TEST

int
main (void)
{
  Suite *suite = suite_create ("life");
  TCase *tcase = tcase_create ("life");

  tcase_set_timeout (tcase, 60);
  tcase_add_loop_test (
    tcase, only_an_undo_loses_served_content, 0,
    getenv ("LONG") != NULL && *getenv ("LONG") != '\0' ? 300 : 10);
  tcase_add_test (tcase, earlier_catalogs_keep_their_phases);
  tcase_add_test (tcase, an_entry_keeps_its_keys);
  tcase_add_test (tcase, a_new_entry_is_valid);
  tcase_add_test (tcase, a_damaged_entry_is_not_valid);
  suite_add_tcase (suite, tcase);

  return run_suite (suite);
}
