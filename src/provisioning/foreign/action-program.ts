/**
 * The part of plugin-program.ts that calls an action. It builds the connection, play context and task that plugins look at,
 * of what engine/task/action-setting.ts tells. Whatever runs on the host is ours, and has its user and environment already.
 */
import { steadyPlaceSh } from "../host/steady-folder.ts";
import { actionFilesProgram } from "./action-files-program.ts";

export const actionProgram = `
STEADY_PLACE = ${JSON.stringify(steadyPlaceSh)}
JOB, WITH_ENVIRONMENT = ': provision-job; ', '_=provision-environment '
${actionFilesProgram}

# Of the function that asks: its caller is no part of Ansible.
def is_called_by_plugin(): return not sys._getframe(2).f_code.co_filename.startswith(os.path.dirname(ansible.__file__) + os.sep)

def adapt_actions():
    from ansible.plugins.action import ActionBase
    from shlex import quote
    usual_environment, usual_module = ActionBase._compute_environment_string, ActionBase._execute_module
    # The task's environment may hold secrets: only what the plugin has added stands in the command.
    def environment_string(self, raw_environment_out=None):
        whole = raw_environment_out if isinstance(raw_environment_out, dict) else {}
        usual_environment(self, whole)
        there = getattr(self._connection, 'environment', {})
        mark = WITH_ENVIRONMENT if there and relayed.task_becomes else ''
        return mark + self._connection._shell.env_prefix(**{k: v for k, v in whole.items() if there.get(k) != v})
    def execute_module(self, *args, **named):
        with folder_for_module(self): result = run_module(self, *args, **named)
        # The plugin may make any words of it, or raise.
        python = (self._used_interpreter or '').lstrip('#!').strip()
        is_missed = result.get('rc') == 127 and 'module_stderr' in result and 'python' in python
        self._connection.missed = python if is_missed else None
        return result
    def run_module(self, *args, wrap_async=False, **named):
        if not wrap_async: return usual_module(self, *args, **named)
        # It asks after its job itself, to take back rules that lock us out: so the job must be one of Ansible.
        if self._task.action.endswith('.iptables_state'):
            self._connection.always_pipeline_modules = False
            return usual_module(self, *args, wrap_async=True, **named)
        shell = self._connection._shell
        def as_job(environment, shebang, *args, **named):
            command = type(shell).build_module_command(shell, environment, shebang, *args, **named)
            # Without its Python it fails now, and not as a job that nobody may look at.
            if 'python' in (shebang or '') and self._connection.exec_command('%s %s -V' % (environment, shebang.lstrip('#!')))[0] == 127: return command
            folder, shell.tmpdir = shell.tmpdir, None
            ending = 'trap %s EXIT; ' % quote('rm -rf ' + quote(folder)) if folder else ''
            return JOB + ending + command
        shell.build_module_command = as_job
        try: return dict(usual_module(self, *args, **named), **self._connection.job)
        finally: del shell.build_module_command
    ActionBase._compute_environment_string, ActionBase._execute_module = environment_string, execute_module
    usual_command = ActionBase._low_level_execute_command
    def command(self, cmd, sudoable=True, *args, **named):
        relayed.has_run = True
        # Ansible itself would bring files as the login user, and hand them over. But the other one must not say where "~" is.
        is_for_files = not is_called_by_plugin() and sys._getframe(1).f_code.co_name != '_remote_expand_user'
        if self._connection is relayed and is_for_files and not relayed.names_logins(cmd): sudoable = True
        return inert(usual_command(self, cmd, sudoable, *args, **named))
    usual_folder = ActionBase._make_tmp_path
    # Its maker says where it is. Only by the name that he was given can it be told as his, however a command quotes it.
    def make_folder(self, *args, **named):
        if self._connection is not relayed: return usual_folder(self, *args, **named)
        shell, name = relayed._shell, relayed._shell._generate_temp_dir_name()
        shell._generate_temp_dir_name = lambda: name
        try: folder = usual_folder(self, *args, **named)
        finally: del shell._generate_temp_dir_name
        if not folder.endswith('/%s/' % name):
            shell.tmpdir = None
            raise OSError('the host has named another temporary folder than it was to make')
        (relayed.files_of_login if relayed.has_dropped_become() else relayed.folders_of_task).add(name)
        return folder
    ActionBase._make_tmp_path = make_folder
    usual_configure = ActionBase._configure_module
    # A plugin may open another connection, mostly to the controller, or drop become. The Python that one end
    # or user has named is not run by the other.
    def configure_module(self, module_name, module_args, task_vars):
        if type(self._connection) is type(relayed) and not relayed.has_dropped_become():
            return usual_configure(self, module_name, module_args, task_vars)
        delegates = {k: dict(v, ansible_facts=without_python(v)) for k, v in task_vars.get('ansible_delegated_vars', {}).items()}
        apart = dict(task_vars, ansible_facts=without_python(task_vars), ansible_delegated_vars=delegates)
        found = self._discovered_interpreter_key, self._discovered_interpreter
        try: return usual_configure(self, module_name, module_args, apart)
        finally: self._discovered_interpreter_key, self._discovered_interpreter = found
    ActionBase._low_level_execute_command, ActionBase._configure_module = command, configure_module
    usual_option = ActionBase.get_shell_option
    # The host is asked only when the folder is needed: many actions never go there.
    def shell_option(self, option, default=None):
        value = usual_option(self, option, default)
        if option != 'remote_tmp' or value == '/tmp' or not hasattr(self._connection, 'steady'): return value
        return self._connection.steady(value, relayed.has_dropped_become())
    ActionBase.get_shell_option = shell_option
    usual_unprivileged, usual_fixup = ActionBase._is_become_unprivileged, ActionBase._fixup_perms2
    # Most files are brought by the user who reads them, and need not be handed over.
    def fixup(self, remote_paths, *args, **named):
        self._hands_over = all(map(relayed.names_logins, remote_paths))
        try: return usual_fixup(self, remote_paths, *args, **named)
        finally: self._hands_over = False
    ActionBase._fixup_perms2, ActionBase._hands_over = fixup, False
    ActionBase._is_become_unprivileged = lambda self: self._hands_over and usual_unprivileged(self)
    # Under su Ansible would put a module, with its arguments, into a file.
    ActionBase._is_pipelining_enabled = lambda self, module_style, wrap_async=False: module_style == 'new' and not wrap_async

# Each module is told of the temporary folder, and would for that alone run as the user who has made it.
@contextlib.contextmanager
def folder_for_module(action):
    folder = relayed._shell.tmpdir
    is_hidden = action._connection is relayed and relayed.has_dropped_become() and folder and not relayed.names_logins(folder)
    if is_hidden: relayed._shell.tmpdir = None
    try: yield
    finally:
        if is_hidden:
            action._remove_tmp_path(None)
            relayed._shell.tmpdir = folder

def without_python(variables):
    return {k: v for k, v in variables.get('ansible_facts', {}).items() if not str(k).startswith('discovered_interpreter_')}

def connection(context, told, variables, templar):
    from ansible import constants
    from ansible.errors import AnsibleConnectionFailure
    from ansible.plugins.connection import ConnectionBase
    from shlex import quote
    kind, given = context.connection, {'pipelining': True}
    if kind != 'local':
        given.update(host=context.remote_addr, remote_addr=context.remote_addr, remote_user=context.remote_user, port=context.port,
            password=context.password, private_key_file=context.private_key_file, timeout=context.timeout)
    class Relayed(MovesFiles, ConnectionBase):
        transport = _load_name = kind
        ansible_name = kind if '.' in kind else 'ansible.builtin.' + kind
        has_pipelining = always_pipeline_modules = True
        missed, has_run, task_becomes, folders_of_task, files_of_login = None, False, context.become, set(), set()
        host, port, user = context.remote_addr, context.port, context.remote_user
        environment, job = {k: v for k, v in told['environment'].items() if k != 'PATH'}, {}
        def _connect(self): return self
        def close(self): pass
        def reset(self):
            if kind != 'local': ask(awaits='reset')
        def set_option(self, name, value): given[name] = value
        def get_option(self, name, hostvars=None):
            if name in given: return given[name]
            try:
                # To load it makes its options known.
                real = loader.connection_loader.get(kind, class_only=True)
                value = constants.config.get_config_value(name, plugin_type='connection', plugin_name=real._load_name, variables=variables)
            except Exception: raise KeyError(name)
            return templar.template(value)
        def has_dropped_become(self): return self.task_becomes and not self.become
        def is_as_login(self, sudoable, cmd, stdin):
            if not self.task_becomes or sudoable and self.become: return False
            # The login may not enter a folder of the task's user, or would follow his links there.
            return not any(name in cmd or name.encode() in stdin for name in self.folders_of_task)
        def names_logins(self, text): return any(path in str(text) for path in self.files_of_login)
        # Elsewhere than in a temporary folder a file is the login's, as in Ansible: the plugin's commands count on that.
        def moves_with_become(self, path): return '/ansible-tmp-' in path and not self.names_logins(path)
        def exec_command(self, cmd, in_data=None, sudoable=True):
            cmd = cmd.decode(errors='surrogateescape') if isinstance(cmd, bytes) else cmd
            stdin = in_data.encode(errors='surrogateescape') if isinstance(in_data, str) else in_data or b''
            self.has_run, is_as_login = True, self.is_as_login(sudoable, cmd, stdin)
            # A plugin may make its temporary folder by itself.
            if is_as_login and 'mkdir' in cmd: self.files_of_login.update(re.findall('ansible-tmp-[0-9.]+-[0-9]+-[0-9]+', cmd))
            ran = ask(sh=cmd, stdin=base64.b64encode(stdin).decode(), isJob=JOB in cmd, folder=self._shell.tmpdir or '',
                isAsLogin=is_as_login, isBare=is_as_login and WITH_ENVIRONMENT not in cmd)
            if 'lost' in ran: raise AnsibleConnectionFailure(ran['lost'])
            self.job = as_data({k: ran[k] for k in ('ansible_job_id', 'started', 'finished', 'results_file') if k in ran})
            # A job that nobody waits for.
            if 'rc' not in ran: return 0, b'{"changed": true}', b''
            return ran['rc'], ran['stdout'].encode(errors='surrogateescape'), ran['stderr'].encode(errors='surrogateescape')
        def must(self, cmd, stdin=None, sudoable=True):
            code, out, err = self.exec_command(cmd, stdin, sudoable)
            if code != 0: raise OSError(err.decode(errors='replace').strip())
            return out
        @functools.cache
        def steady(self, folder, _is_for_login):
            return self.must('sh -c %s sh "$(echo %s)"' % (quote(STEADY_PLACE), folder)).decode().strip() or '/tmp'
    made = Relayed(context, None)
    # Whose home "~" is.
    if kind == 'local': made.default_user = getpass.getuser()
    # The user of the task may have no home.
    folder = str(templar.template(variables.get('ansible_remote_tmp', '/tmp')))
    if context.become:
        made.become = loader.become_loader.get(context.become_method)
        made.become.set_options(direct={'become_user': context.become_user, 'become_pass': context.become_pass})
        made.become.build_become_command = lambda cmd, shell: cmd
        if folder.split('/')[0] == '~': folder = '~' + context.become_user + folder[1:]
    made._shell.set_options(direct={'remote_tmp': folder})
    return made

# It is for reading: in Ansible too, what an action changes in it ends with its process.
class VariableManager:
    def __init__(self, variables, extra):
        self.own, self._loader, self._hostvars = variables, files, variables['hostvars']
        self.extra_vars = self._extra_vars = {name: variables[name] for name in extra if name in variables}
    def get_vars(self, play=None, host=None, task=None, **_):
        if host is None or str(host) == self.own['inventory_hostname']: return dict(self.own)
        if str(host) not in self._hostvars: return self._hostvars[str(host)]
        its = variables_of(**ask(asks='variables', host=str(host))['value']) if play or task else self._hostvars.raw_get(str(host))
        return dict(its, hostvars=self._hostvars, ansible_facts=without_python(its))
    @functools.cached_property
    def _inventory(self):
        from ansible.inventory.manager import InventoryManager
        made, entities = InventoryManager(files, self.own.get('ansible_inventory_sources'), parse=False), inventory('of this action')
        made.hosts.update(entities['host'])
        made.groups.update(entities['group'])
        made.subset(self.own.get('ansible_limit'))
        made.restrict_to_hosts([Host(name) for name in self.own['ansible_play_batch']])
        return made

def task_of(told, source, defaults, variables):
    from ansible.playbook.block import Block
    from ansible.playbook.play import Play
    from ansible.playbook.role import Role
    from ansible.playbook.task import Task
    file, line = told['file'], told['line']
    class Source(dict): _data_source, _line_number, ansible_pos = file, line, (file, line, 1)
    class OwnTask(Task):
        # Newer ones compute it, and let nobody set it.
        resolved_action = None
        def get_search_path(self): return list(variables['ansible_search_path'])
        def get_path(self): return '%s:%s' % (file, line)
    play, roles, manager = Play(), [], VariableManager(variables, told['extra'])
    play.name = told['play']
    for each in told['roles']:
        roles.append(Role(play=play))
        collection, _, name = each['name'].rpartition('.') if each['name'].count('.') == 2 else ('', '', each['name'])
        roles[-1]._role_name, roles[-1]._role_collection, roles[-1]._role_path = name, collection or None, each['dir']
    role = roles[-1] if roles else None
    block = Block(play=play, role=role)
    block._dep_chain = roles or None
    task = OwnTask(block=block, role=role)
    for each in play, block, task, *roles: each._loader, each._variable_manager = files, manager
    for name, value in told['keywords'].items(): setattr(task, name, value)
    task._ds, task.untemplated_args = Source(source), source[told['action']]
    task.vars, task.loop, task.environment = source.get('vars', {}), source.get('loop'), [dict(told['environment'])]
    # Else each look at a list makes a new one, of the task's and its parents'.
    task._squashed = task._finalized = True
    task.module_defaults = []
    for each in defaults:
        # They may be those of a module that is not installed.
        with contextlib.suppress(Exception): task.module_defaults += task._load_module_defaults('module_defaults', each)
    return task

# A collection may name the action of a module.
def handler_of(name):
    found = loader.module_loader.find_plugin_with_context(name) if '.' in name else None
    return getattr(found, 'action_plugin', None) or name

# The result of an action is JSON, as that of a module.
def plain(value):
    if ciphertext(value): return str(value)
    if isinstance(value, Mapping): return {str(k): plain(v) for k, v in value.items()}
    if value is None or isinstance(value, (str, int, float)): return value
    if isinstance(value, bytes): return value.decode('utf-8', 'surrogateescape')
    # Since 2.19 the warnings and errors of a module are objects.
    if type(value).__name__ == 'DeprecationSummary': return {'msg': value.event.msg}
    if type(value).__name__.endswith(('WarningSummary', 'ErrorSummary')): return value.event.msg
    return [plain(v) for v in value] if hasattr(value, '__iter__') else str(value)

def note_files_read():
    contents, usual = [], files._get_file_contents
    def read(*args, **named):
        got = usual(*args, **named)
        contents.append(got[0])
        return got
    files._get_file_contents = read
    files._FILE_CACHE.clear()
    return contents

def texts_in(value):
    if isinstance(value, Mapping): value = list(value.items())
    if isinstance(value, (list, tuple, Set)): return set().union(*map(texts_in, value))
    if ciphertext(value): return {ciphertext(value)}
    return {value} if isinstance(value, (str, bytes)) else set()

def unmarked_in(value): return {each for each in texts_in(value) if not hasattr(each, '__UNSAFE__')}

# Each text with the keys that lead to it: a host may repeat the template of a secret at a place that it gets to see.
def placed(value, *keys):
    if isinstance(value, Mapping): return set().union(*(placed(k, *keys) | placed(v, *keys, k) for k, v in value.items()))
    if isinstance(value, list): return set().union(*(placed(v, *keys) for v in value))
    return {(text, *keys) for text in unmarked_in(value)}

# What becomes of the facts in a result goes by the name of the task's action, and plugins change that for the purpose.
# A host's text may be among them without its mark: so names and templates count only as the author has written them.
def variables_in(result, task, given, contents, host):
    name = re.sub('^ansible[.](builtin|legacy)[.]', '', str(task.action))
    facts = result.get('ansible_facts') if isinstance(result, Mapping) else None
    if name not in ('include_vars', 'set_fact') or not isinstance(facts, Mapping): return {}
    def refused(why): return ask(shows='what the action sets by %s stays facts, which are not rendered: %s' % (name, why), isWarning=True)
    # It may have fetched the file.
    if relayed.has_run: return refused('it has run something on the host')
    read = []
    for content in contents:
        with contextlib.suppress(Exception): read.append(dict(files.load(content.decode())))
    arguments, of_files = texts_in(guarded(lambda _: None, given)), unmarked_in(read)
    # An argument may be a path into a variable.
    names = arguments.union(*read, (each.partition('.')[0] for each in arguments))
    if not set(facts) <= names: return refused('a name stands neither in the task nor in a file that Ansible has read for it')
    settings = [v for k, v in facts.items() if str(k).startswith('ansible_')]
    if not texts_in(settings) <= of_files | names: return refused('a value of ansible_... stands neither in the task nor in its files')
    if name == 'set_fact': return {'isSetFact': True}
    # A variable that it merges into keeps its templates. They are asked for anew, as the plugin may have changed its copy.
    before = variables_of(**ask(asks='variables', host=host)['value'])
    own = placed({k: before.get(k) for k in facts})
    def vouched(value, *keys):
        if isinstance(value, Mapping): return {vouched(k, *keys): vouched(v, *keys, k) for k, v in value.items()}
        if isinstance(value, str): return value if value in of_files or (value, *keys) in own else as_data(value)
        is_list = hasattr(value, '__iter__') and not isinstance(value, bytes) and not ciphertext(value)
        return [vouched(v, *keys) for v in value] if is_list else value
    return {'included': json.dumps(sent({k: vouched(v, k) for k, v in facts.items()}, True))}

# What is loaded before the fork is loaded once.
@functools.cache
def prepare_actions():
    import ansible.playbook.play, ansible.playbook.play_context
    adapt_actions()
    usual = (loader.shell_loader, 'sh'), (loader.become_loader, 'sudo'), (loader.connection_loader, 'ssh'), (loader.connection_loader, 'local')
    for each, name in usual:
        # The project may have a broken one of that name, which this action does not need.
        with contextlib.suppress(Exception): each.get(name, class_only=True)
    load('filter', 'ansible.builtin.bool')

def show_displayed():
    from ansible.utils.display import Display
    def shown(is_warning):
        def show(self, msg, *_, log_only=False, **__):
            if is_called_by_plugin() and not (log_only or is_over.is_set()): ask(shows=str(plain(msg)), isWarning=is_warning)
        return show
    Display.display, Display.banner, Display.warning, Display.error = map(shown, (False, False, True, True))

def act(name, given, options, variables):
    global relayed
    from ansible.errors import AnsibleConnectionFailure
    from ansible.playbook.play_context import PlayContext
    show_displayed()
    told = inert(options['task'])
    task, context = task_of(told, written(options['source']), written(options['defaults']), variables), PlayContext()
    task.action, task.resolved_action, task.args = name, name, guarded(as_data, given)
    for key, value in inert(options['context']).items(): setattr(context, key, value)
    for key in 'check_mode', 'diff', 'no_log', 'become', 'become_user', 'become_method', 'connection':
        setattr(task, key, getattr(context, key))
    # Ansible would run this fact as a command, and a host has said it: perhaps another one than is acted on.
    variables['ansible_facts'] = without_python(variables)
    there = variables
    if 'delegate' not in options: variables.update(as_data(options['settings']))
    # Ansible's package, service and yum write this name into a template, and a host may have said it.
    elif set(options['delegate']) & set("'{}"): return {'problem': 'the name of the delegate holds a quote or a brace, which an action could take for code'}
    else:
        task.delegate_to, there = options['delegate'], dict(as_data(options['settings']), ansible_facts={})
        variables['ansible_delegated_vars'] = {task.delegate_to: there}
    if options.get('python'): there['ansible_facts']['discovered_interpreter_python'] = as_data(options['python'])
    templar = Templar(loader=files, variables=variables)
    # Since 2.19 those who use them expect them rendered.
    for at, each in enumerate(task.module_defaults if is_new else ()):
        with contextlib.suppress(Exception): task.module_defaults[at] = templar.template(each)
    relayed = connection(context, told, there, templar)
    action = loader.action_loader.get(handler_of(name), task=task, connection=relayed,
        play_context=context, loader=files, templar=templar, shared_loader_obj=loader)
    if action is None: return {'unknown': True}
    contents, host = note_files_read(), str(variables['inventory_hostname'])
    try: result = action.run(task_vars=variables)
    except AnsibleConnectionFailure as error: return {'json': json.dumps({'unreachable': True, 'msg': str(error)})}
    except Exception as error:
        # Ansible's own ways to fail or to skip a task.
        result = getattr(error, 'result_contribution', None) or getattr(error, 'result', None)
        if not result and not relayed.missed:
            # Its own error says more than one of the removal would.
            with contextlib.suppress(Exception): action.cleanup(force=True)
            raise
        result = dict({'msg': str(error)}, **(result or {'failed': True}))
    # A job removes its own folder.
    action.cleanup(force=True)
    # No module's answer reaches this attribute.
    found, missed = getattr(action, '_discovered_interpreter', None) or None, relayed.missed
    given_variables = variables_in(result, action._task, given, contents, host) if action._connection is relayed else {}
    if not missed: return {'json': json.dumps(plain(result)), 'python': found, **given_variables}
    # Where it has found none, Ansible tries one all the same.
    is_found = missed in (found, there.get('ansible_facts', {}).get('discovered_interpreter_python'))
    return {'json': json.dumps(plain(result)), 'missed': {'given': None if is_found else missed, 'host': str(task.delegate_to or host)}}
`.trim();
