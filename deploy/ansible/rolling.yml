# Deploys a WAR file to one worker after another, and stops at the first failure:
#
#   ansible-playbook -i inventory rolling.yml -e war=shop.war -e context=/shop -e quorate_addr=lb1:7302
#
# The group "workers" lists the hosts, each under its worker name (or with the variable "route"). The
# quorate commands run on the control node, which reads a token from QUORATE_TOKEN_FILE.
- name: Deploy a new version
  hosts: workers
  serial: 1
  any_errors_fatal: true
  gather_facts: false
  vars:
    worker: "{{ route | default(inventory_hostname) }}"
    quorate: "{{ quorate_program | default('quorate') }}"
  tasks:
    - name: Drain the worker, unless it is the last one
      ansible.builtin.command:
        argv: "{{ [quorate, 'drain', '--addr', quorate_addr, '--keep', '1', '--reason', 'Ansible deploys ' ~ war | basename] + drain_flags | default([]) + ['--', worker] }}"
      delegate_to: localhost
      become: false

    - name: Copy the new version
      ansible.builtin.copy:
        src: "{{ war }}"
        dest: "{{ webapps | default('/var/lib/tomcat10/webapps') }}/"
        mode: "0644"

    - name: Restart the worker
      ansible.builtin.command:
        argv: "{{ restart_command | default(['systemctl', 'restart', 'tomcat10']) }}"
      environment:
        QUORATE_WORKER: "{{ worker }}"

    - name: Release the worker, and wait until the application is back and healthy
      ansible.builtin.command:
        argv: ["{{ quorate }}", release, --addr, "{{ quorate_addr }}", --wait-for, "{{ context }}", --, "{{ worker }}"]
      delegate_to: localhost
      become: false
      register: release

    - name: Show the result, with any version that is not live and gets no new sessions
      ansible.builtin.debug:
        var: release.stdout_lines
